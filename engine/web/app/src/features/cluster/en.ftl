cluster-help = The nodes, and where the accounts are stored. Before you restart a node, check that it is safe to stop.
cluster-nodes = Nodes
cluster-nodes-help = A node is safe to stop if every shard keeps a quorum (more than half of its replicas) on healthy nodes without it.
cluster-standalone = This server is a single node. With three, it keeps working when one fails.
cluster-node = Node { $node }
cluster-version = Version
cluster-disk = Disk
cluster-disk-free = { $free } free of { $total }
cluster-replica-count = Replicas
cluster-safe = Safe to stop
cluster-unsafe = No, needed for a quorum
cluster-only = No, the only node
cluster-state-active = Active
cluster-state-unreachable = Unreachable
cluster-state-leaving = Draining
cluster-state-dead = Lost
cluster-state-failed = Store failed
cluster-state-full = Disk full
cluster-state-rebuilding = Rebuilding
cluster-state-behind = Not up to date
cluster-standing-recovering = Recovering
cluster-standing-impaired = Broken links
cluster-standing-unfit = Unfit to lead
cluster-fault-slow-disk = The disk of node { $node } is slow or stalled.
cluster-fault-slow-disk-help = A write to { $place } takes { $seconds } s. Check the disk or its volume.
cluster-fault-data-directory = its data directory
cluster-fault-broken-link = { $count ->
    [one] Node { $callers } cannot call node { $node }.
   *[other] Nodes { $callers } cannot call node { $node }.
}
cluster-fault-broken-link-help = Check that the node runs at { $address }, and the firewall, the routes and the MTU on the way.
cluster-fault-wrong-clock = The clock of node { $node } is wrong.
cluster-fault-clock-ahead = It is { $time } ahead of the other nodes. Check its time service.
cluster-fault-clock-behind = It is { $time } behind the other nodes. Check its time service.
cluster-fault-stopping = Node { $node } is stopping.
cluster-drain = Drain
cluster-draining = The replicas of node { $node } are moving to other nodes.
cluster-activate = Stop draining
cluster-give-up = Declare lost
cluster-give-up-title = Declare node { $node } lost?
cluster-give-up-body = Its replicas are rebuilt on the other nodes. It cannot come back with its data.
cluster-remove = Remove from the cluster
cluster-remove-title = Remove node { $node }?
cluster-remove-body = The node must hold no replicas. It can join again only with an empty data directory and a new token.
cluster-removed = Node { $node } has been removed.
cluster-shards = Shards
cluster-shards-help = Each account lives in one shard. The groups control and shared-state hold what concerns the whole server.
cluster-leader = Leader
cluster-no-leader = No leader
cluster-replicas = Replicas and lag
cluster-learner = catching up
cluster-lag = { $count ->
    [one] { $count } entry behind
   *[other] { $count } entries behind
}
cluster-lag-unknown = no answer
cluster-accounts = Accounts
cluster-join = Add a node
cluster-join-first = This turns the server into a cluster. Its accounts and mail stay as they are.
cluster-join-hours = Hours for which the token is valid
cluster-join-submit = Create a join token
cluster-join-command = Command for the new node
cluster-join-next = Run this on the new node before its first start, then start it. The token admits one node.
cluster-zone = Zone
cluster-zone-help = Optional: a rack or a site. The replicas of a shard are spread over zones.
cluster-moves = Accounts being moved
cluster-route = From and to
cluster-started = Started
cluster-phase-waiting = Waiting
cluster-phase-copying = Copying
cluster-phase-cutover = Switching over
cluster-phase-unknown = In progress
cluster-move = Move an account
cluster-move-help = A username or an address. The account stays usable while it moves.
cluster-move-to = To shard
cluster-move-emptiest = The one with the fewest accounts
cluster-shard-load = { $count ->
    [one] { $name } ({ $count } account)
   *[other] { $name } ({ $count } accounts)
}
cluster-move-submit = Move
cluster-move-started = Moving has begun.
cluster-move-abort = Abort the move
cluster-move-aborted = { $account } stays where it is.
cluster-rebalance = Rebalance
cluster-rebalance-help = Moves accounts until the shards are about equally loaded. The dry run changes nothing.
cluster-rebalance-plan = Do a dry run
cluster-rebalance-start = { $count ->
    [one] Move { $count } account
   *[other] Move { $count } accounts
}
cluster-balanced = The shards are balanced. Nothing needs to move.
cluster-compare = Compare replicas
cluster-compare-help = Checks that all replicas hold the same data. This reads every row on every node, and can take minutes.
cluster-compare-submit = Compare
cluster-compare-again = Compare again
cluster-verdict-equal = Equal
cluster-verdict-different = Different
cluster-verdict-unknown = Could not be compared

cluster-commands = Failed commands
cluster-commands-help = The server could not apply these changes, which points to a bug. A stalled replica applies nothing more. A command that is set aside holds up no other.
cluster-command-entry = Log entry
cluster-command-cause = Error
cluster-command-stalled = Stalled
cluster-command-diverged = Waiting for a snapshot
cluster-command-set-aside = Set aside
cluster-command-force = Set aside now
cluster-command-force-body = The command { $id } is skipped without waiting for the nodes that are down. If one of them has applied it, that node is rebuilt and loses its effect.
cluster-command-force-done = The command was set aside.
cluster-command-retry = Submit again
cluster-command-retry-body = The command { $id } is applied to the present data. It may duplicate a message or overwrite a later change.
cluster-command-retry-done = The command was submitted. Check its effect before you discard it.
cluster-command-discard = Discard
cluster-command-discard-body = The command { $id } and the messages that it carries are deleted for good.
cluster-command-discard-done = The command was discarded.
cluster-cold = Cold tier
cluster-cold-help = Old mail is kept in an S3 bucket. While the bucket fails, that mail is listed but cannot be opened. The command estafette cold-tier manages the tier.
cluster-cold-off = Off
cluster-cold-starting = Starting
cluster-cold-active = On
cluster-cold-recalling = Recall requested
cluster-cold-location = Bucket
cluster-cold-messages = Messages at the last pass
