// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Api.Objects;

namespace Swarm.Manager;

/// <summary>
/// Publish/subscribe between application hosts. Each manager acts as a relay, with no persistence or outbound connections.
/// </summary>
internal sealed class BroadcastFeature : BuiltInFeature
{
    public override void AddTo(BuiltInContext manager)
    {
        var relay = new RelayService(manager.CreateMailbox("relay"), manager.Ids, () => manager.Writer.Committed.Count<Node>() == 1);
        manager.Parts.Add(static () => { }, relay.DisposeAsync);
        manager.PerManagerServices.Add("swarm.ext.v1.BroadcastRelay", () => BroadcastRelay.BindService(relay));
    }
}
