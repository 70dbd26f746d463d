// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;

namespace Swarm.Manager;

/// <summary>Relays task logs from nodes to clients.</summary>
internal sealed class LogFeature : BuiltInFeature
{
    public override void AddTo(BuiltInContext manager)
    {
        var broker = new LogBrokerService(
            manager.Writer,
            manager.Options.LogBroker,
            manager.CreateMailbox("logs"),
            manager.Ids,
            manager.CreateLogger<LogBrokerService>()
        );
        manager.Parts.Add(broker);
        manager.LeaderServices.Add("docker.swarmkit.v1.LogBroker", () => LogBroker.BindService(broker));
        manager.LeaderServices.Add("docker.swarmkit.v1.Logs", () => Logs.BindService(new LogsService(broker)));
    }
}
