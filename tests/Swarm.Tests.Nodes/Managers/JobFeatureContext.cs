// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Logging.Abstractions;
using Swarm.Jobs;
using Swarm.Manager;
using Swarm.Store;

namespace Swarm.Tests;

internal static class JobFeatureContext
{
    /// <summary>Creates a context for running the job services without a manager. Only its store members work.</summary>
    public static FeatureContext Create(StoreWriter writer)
    {
        var feature = new JobsFeature();
        var managers = new ManagerStatusList();
        var store = new ManagerContext(
            Options: null!,
            NodeId: "",
            writer,
            new ServiceAdmission([feature], managers),
            Faults: null!,
            managers,
            Parts: null!,
            Mailboxes: null!,
            Random: null!,
            NullLoggerFactory.Instance,
            Ids: null!,
            Issuer: null!,
            writer.Clock
        );
        var manager = new BuiltInContext(store)
        {
            Group = null!,
            Roles = null!,
            Reauthorize = static _ => { },
            Placement = null!,
            Nodes = null!,
            ScaledServices = null!,
        };
        return new FeatureContext(manager, feature);
    }
}
