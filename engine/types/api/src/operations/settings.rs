//! The operations on the settings of the cluster.

use super::macros::operations;

operations! {
    tag: "settings";

    /// Lists all settings with their declarations, the values in force and their origins, and says where the
    /// nodes differ. Secrets are not shown. It needs no quorum.
    ShowSettings() {
        route: GET "/settings",
        query: none,
        request: none,
        response: 200 json(Settings),
        subject: None,
        who: Operator,
        token: Area(Cluster),
        open_to: [],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: Locally,
    }

    /// Changes shared settings. Every running node validates the change first, and has applied it when the
    /// response arrives.
    ChangeSettings() {
        route: PATCH "/settings",
        query: none,
        request: json(SettingsUpdate),
        response: 200 json(SettingsResult),
        subject: None,
        who: Operator,
        token: AllAreas,
        open_to: [],
        recent_sign_in: Always,
        audit: Directory,
        duration: Long,
        served: AfterBarrier,
    }

    /// Lists the latest changes of the settings.
    ListSettingsHistory() {
        route: GET "/settings/history",
        query: none,
        request: none,
        response: 200 json(SettingsHistory),
        subject: None,
        who: Operator,
        token: Area(Cluster),
        open_to: [],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: AfterBarrier,
    }

    /// Undoes one change: its settings get back the values that they had before it.
    RevertSettings(
        /// The version that the change has made.
        version: u64,
    ) {
        route: POST "/settings/history/{version}/revert",
        query: none,
        request: none,
        response: 200 json(SettingsResult),
        subject: None,
        who: Operator,
        token: AllAreas,
        open_to: [],
        recent_sign_in: Always,
        audit: Directory,
        duration: Long,
        served: AfterBarrier,
    }

    /// Tries an outside service from every node, with the settings in force or with others. Nothing is saved.
    TestSettings() {
        route: POST "/settings/tests",
        query: none,
        request: json(SettingsTest),
        response: 200 json(SettingsTestResults),
        subject: None,
        who: Operator,
        token: AllAreas,
        open_to: [],
        recent_sign_in: Always,
        audit: Operates("settings"),
        duration: Long,
        served: AfterBarrier,
    }

    /// Generates a key for backups, and does not keep it.
    GenerateBackupKey() {
        route: POST "/settings/backup-keys",
        query: none,
        request: none,
        response: 200 json(BackupKey),
        subject: None,
        who: Operator,
        token: Area(Cluster),
        open_to: [],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: AfterBarrier,
    }
}
