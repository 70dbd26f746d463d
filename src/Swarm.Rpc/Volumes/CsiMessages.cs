// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api;
using Csi = Swarm.Api.Csi;
using Mode = Swarm.Api.Csi.VolumeCapability.Types.AccessMode.Types.Mode;
using Scope = Swarm.Api.VolumeAccessMode.Types.Scope;
using Sharing = Swarm.Api.VolumeAccessMode.Types.Sharing;

namespace Swarm.Rpc.Internal;

/// <summary>Converts messages of the cluster to messages of the Container Storage Interface (CSI), and back. Thread-safe.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class CsiMessages
{
    /// <summary>Converts an access mode.</summary>
    /// <param name="access">The access mode of the volume, or null.</param>
    /// <returns>A new message. Several tasks on one node count as one user, because CSI plugins only know nodes.</returns>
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

    /// <summary>Converts a topology.</summary>
    public static Csi.Topology ToCsi(Topology topology) => new Csi.Topology { Segments = { topology.Segments } };

    /// <summary>Converts a topology of a plugin.</summary>
    public static Topology FromCsi(Csi.Topology topology) => new Topology { Segments = { topology.Segments } };

    private static Mode ToMode(VolumeAccessMode access) =>
        (access.Scope, access.Sharing) switch
        {
            (Scope.SingleNode, Sharing.ReadOnly) => Mode.SingleNodeReaderOnly,
            (Scope.SingleNode, _) => Mode.SingleNodeWriter,
            (_, Sharing.ReadOnly) => Mode.MultiNodeReaderOnly,
            (_, Sharing.All) => Mode.MultiNodeMultiWriter,

            // SwarmKit requests no mode for a volume that one task at a time uses, on any node. Plugins reject this.
            _ => Mode.MultiNodeSingleWriter,
        };
}
