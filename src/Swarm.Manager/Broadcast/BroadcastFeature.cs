// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Api.Objects;

namespace Swarm.Manager;

/// <summary>Messages between the hosts of applications. Each manager is a relay. It stores nothing, and opens no connection.</summary>
internal sealed class BroadcastFeature : BuiltInFeature
{
    public override void AddTo(BuiltInContext manager)
    {
        var relay = new RelayService(manager.CreateMailbox("relay"), manager.Ids, () => manager.Writer.Committed.Count<Node>() == 1);
        manager.Parts.Add(static () => { }, relay.DisposeAsync);
        manager.OwnServices.Add("swarm.ext.v1.BroadcastRelay", () => BroadcastRelay.BindService(relay));
    }
}
