// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api;
using Csi = Swarm.Api.Csi;
using Mode = Swarm.Api.Csi.VolumeCapability.Types.AccessMode.Types.Mode;
using Scope = Swarm.Api.VolumeAccessMode.Types.Scope;
using Sharing = Swarm.Api.VolumeAccessMode.Types.Sharing;

namespace Swarm.Rpc.Internal;

/// <summary>Converts between cluster messages and Container Storage Interface (CSI) messages. Thread-safe.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class CsiMessages
{
    /// <summary>Converts an access mode to a CSI volume capability.</summary>
    /// <param name="access">The volume's access mode, or null.</param>
    /// <returns>A new capability. Tasks on the same node count as one consumer, because CSI plugins only see nodes.</returns>
    public static Csi.VolumeCapability ToCapability(VolumeAccessMode? access)
    {
        var capability = new Csi.VolumeCapability
        {
            AccessMode = new Csi.VolumeCapability.Types.AccessMode { Mode = ToMode(access ?? new VolumeAccessMode()) },
        };
        if (access?.AccessTypeCase == VolumeAccessMode.AccessTypeOneofCase.Block)
        {
            capability.Block = new Csi.VolumeCapability.Types.BlockVolume();
        }
        else
        {
            capability.Mount = new Csi.VolumeCapability.Types.MountVolume { FsType = access?.Mount?.FsType ?? "" };
            capability.Mount.MountFlags.AddRange(access?.Mount?.MountFlags ?? []);
        }

        return capability;
    }

    /// <summary>Converts a cluster topology to a CSI topology.</summary>
    public static Csi.Topology ToCsi(Topology topology) => new Csi.Topology { Segments = { topology.Segments } };

    /// <summary>Converts a CSI topology to a cluster topology.</summary>
    public static Topology FromCsi(Csi.Topology topology) => new Topology { Segments = { topology.Segments } };

    private static Mode ToMode(VolumeAccessMode access) =>
        (access.Scope, access.Sharing) switch
        {
            (Scope.SingleNode, Sharing.ReadOnly) => Mode.SingleNodeReaderOnly,
            (Scope.SingleNode, _) => Mode.SingleNodeWriter,
            (_, Sharing.ReadOnly) => Mode.MultiNodeReaderOnly,
            (_, Sharing.All) => Mode.MultiNodeMultiWriter,

            // This includes unshared multi-node volumes. SwarmKit leaves their mode unset, which plugins reject.
            _ => Mode.MultiNodeSingleWriter,
        };
}
