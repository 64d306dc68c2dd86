//! The effects of evaluation on the session: notices, settings, granted locks, and the catalog that a routine has changed.

use crate::session::Session;
use quorate_exec::PlanRun;
use std::sync::Arc;

impl Session {
    /// Notices and settings that evaluation left behind.
    pub(in crate::session) fn take_effects(&mut self, run: &mut PlanRun) {
        self.take_env_effects(run.env_mut());
    }

    pub(in crate::session) fn take_env_effects(&mut self, env: &mut quorate_exec::Env) {
        let effects = env.effects.get_mut();
        if effects.nested.catalog.is_some() {
            let (view, temporary) = (effects.nested.catalog.take(), effects.nested.temporary.take());
            self.adopt_catalog_change(&mut quorate_exec::CatalogChange { view, temporary, ..Default::default() });
            if std::mem::take(&mut effects.nested.changes_rights) {
                self.note_rights_change();
            }
        }
        if !effects.notices.is_empty() {
            self.notices.append(&mut effects.notices);
        }
        if let (true, Some(block)) = (std::mem::take(&mut effects.has_locked), &mut self.block) {
            block.note_lock_granted();
        }
        if let Some(settings) = effects.settings.take().map(Arc::new).or(effects.nested.settings.take())
            && !env.is_restricted()
        {
            let found = std::mem::replace(&mut self.settings, settings);
            if let Some(block) = &mut self.block {
                block.found.get_or_insert(found);
            }
            env.settings = self.settings.clone();
            self.settings_changed();
        }
    }
}
