// The findings of the check before a move. One finding can concern thousands of domains or accounts.

import type { Schemas } from '@/api';
import { Phrase, phrase } from '@/features/phrases/phrase';
import { dnsProblemText } from '@/features/roles/dnsProblem';
import { useT } from '@/i18n';
import { Badge, Button, Card, Copyable, DataTable, Dialog, download, Row, Stack } from '@/ui';
import { Download } from 'lucide-react';
import { useState } from 'react';
import './migration.css';

type Finding = Schemas['MoveFinding'];
type Subject = Schemas['MoveSubject'];

/** The subjects that a finding shows before the user asks for all. */
const SUBJECTS_SHOWN_MAX = 3;
const SUBJECTS_PER_PAGE = 20;

export function Findings({ findings }: { findings: Finding[] }) {
  return findings.map((finding, index) => <FindingCard key={index} finding={finding} />);
}

function FindingCard({ finding }: { finding: Finding }) {
  const t = useT();
  const [isListed, setListed] = useState(false);
  const { severity, message, remedy, count, subjects } = finding;
  const records = subjects.flatMap(({ record }) => record ?? []);
  const hasMore = count > SUBJECTS_SHOWN_MAX && subjects.length > 0;
  const badge = (
    <Badge tone={severity === 'error' ? 'danger' : 'warning'}>
      {t(`migration-finding-${severity}`)}
    </Badge>
  );
  return (
    <Card title={<Phrase of={message} />} description={<Phrase of={remedy} />} actions={badge}>
      {subjects.length > 0 && (
        <>
          <ul className="move-list">
            {subjects.slice(0, SUBJECTS_SHOWN_MAX).map((subject, index) => (
              <li key={index}>
                <SubjectText subject={subject} />
              </li>
            ))}
          </ul>
          {(hasMore || records.length > 1) && (
            <Row>
              {hasMore && (
                <Button small onPress={() => setListed(true)}>
                  {t('migration-finding-all', { count })}
                </Button>
              )}
              {records.length > 1 && (
                <Button
                  small
                  icon={Download}
                  onPress={() => download(`${finding.code}.zone`, `${records.join('\n')}\n`)}
                >
                  {t('migration-finding-records', { count: records.length })}
                </Button>
              )}
            </Row>
          )}
          {isListed && <Subjects finding={finding} onClose={() => setListed(false)} />}
        </>
      )}
    </Card>
  );
}

function SubjectText({ subject: { name, detail, dns, record } }: { subject: Subject }) {
  const t = useT();
  return (
    <div className="move-text">
      <strong>{name}</strong>
      {detail && (
        <p className="muted">
          <Phrase of={detail} />
        </p>
      )}
      {record && (
        <div>
          <Copyable text={record} label={t('migration-finding-copy', { name })} />
        </div>
      )}
      {dns && <p className="muted">{dnsProblemText(dns)}</p>}
    </div>
  );
}

function Subjects({ finding, onClose }: { finding: Finding; onClose: () => void }) {
  const t = useT();
  const { count, subjects } = finding;
  const title = phrase(finding.message, t);
  return (
    <Dialog wide title={title} onClose={onClose}>
      <Stack>
        {count > subjects.length && (
          <p>{t('migration-finding-first', { shown: subjects.length, count })}</p>
        )}
        <DataTable
          label={title}
          prefix={`${finding.code}-`}
          pageSize={SUBJECTS_PER_PAGE}
          rows={subjects.map((subject, key) => ({ ...subject, key }))}
          rowKey={({ key }) => key}
          rowName={({ name }) => name}
          columns={[
            { id: 'name', header: t('name'), cell: (one) => <SubjectText subject={one} /> },
          ]}
        />
      </Stack>
    </Dialog>
  );
}
