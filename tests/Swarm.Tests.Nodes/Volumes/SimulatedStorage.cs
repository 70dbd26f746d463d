// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Grpc.Core;
using Swarm.Api.Csi;
using Swarm.Rpc;
using ControllerType = Swarm.Api.Csi.ControllerServiceCapability.Types.RPC.Types.Type;
using Mode = Swarm.Api.Csi.VolumeCapability.Types.AccessMode.Types.Mode;
using NodeType = Swarm.Api.Csi.NodeServiceCapability.Types.RPC.Types.Type;
using ServiceType = Swarm.Api.Csi.PluginCapability.Types.Service.Types.Type;

namespace Swarm.Tests;

/// <summary>
/// A simulated storage system with a CSI plugin on each node. It stores no files, but detects out-of-order calls that could corrupt data on
/// a real system. This type is not thread-safe.
/// </summary>
internal sealed class SimulatedStorage
{
    /// <summary>The name of the plugin.</summary>
    public const string PluginName = "simulated";

    private readonly SortedDictionary<string, SimulatedVolume> _volumes = new(StringComparer.Ordinal);
    private readonly List<string> _calls = [];
    private readonly List<string> _violations = [];
    private readonly HashSet<string> _lost = new(StringComparer.Ordinal);

    /// <summary>Gets the mutating calls received, in order, such as <c>attach data node-1</c>.</summary>
    public IReadOnlyList<string> Calls => _calls;

    /// <summary>Gets the calls that would have been unsafe on a real storage system. This list should always be empty.</summary>
    public IReadOnlyList<string> Violations => _violations;

    /// <summary>Gets the names of all volumes.</summary>
    public IReadOnlyCollection<string> Volumes => _volumes.Keys;

    /// <summary>
    /// Gets or sets a fault injection callback. It receives a call in the format of <see cref="Calls"/> and returns an error code, or null
    /// for success. By default, all calls succeed.
    /// </summary>
    public Func<string, StatusCode?> Fail { get; set; } = static _ => null;

    /// <summary>Gets whether the plugin has a controller service. The default is true.</summary>
    public bool HasController { get; init; } = true;

    /// <summary>Creates the volume plugins for a node.</summary>
    /// <param name="node">The node's ID in the storage system.</param>
    /// <param name="zone">The node's zone. The default is empty, meaning no zone.</param>
    /// <returns>The node's plugins.</returns>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public IVolumePlugins CreatePlugins(string node, string zone = "")
    {
        ArgumentException.ThrowIfNullOrEmpty(node);
        return new SimulatedPlugins(this, node, zone);
    }

    /// <summary>Marks a node as destroyed, so that its volumes can be detached without its cooperation.</summary>
    /// <param name="node">The node's ID in the storage system.</param>
    public void Destroy(string node)
    {
        _lost.Add(node);
        foreach (SimulatedVolume volume in _volumes.Values)
        {
            volume.Published.Remove(node);
            volume.Staged.Remove(node);
        }
    }

    /// <summary>Gets the nodes on which a volume is published (mounted).</summary>
    /// <param name="name">The name of the volume.</param>
    /// <returns>The nodes' IDs in the storage system, sorted.</returns>
    public IReadOnlyList<string> NodesOf(string name) =>
        _volumes.TryGetValue(name, out SimulatedVolume? volume) ? [.. volume.Published] : [];

    internal object Handle(string node, string zone, object request) =>
        request switch
        {
            ProbeRequest => new ProbeResponse { Ready = true },
            GetPluginInfoRequest => new GetPluginInfoResponse { Name = PluginName },
            GetPluginCapabilitiesRequest when !HasController => new GetPluginCapabilitiesResponse(),
            GetPluginCapabilitiesRequest => new GetPluginCapabilitiesResponse
            {
                Capabilities =
                {
                    new PluginCapability { Service = new PluginCapability.Types.Service { Type = ServiceType.ControllerService } },
                },
            },
            ControllerGetCapabilitiesRequest => new ControllerGetCapabilitiesResponse
            {
                Capabilities =
                {
                    new ControllerServiceCapability
                    {
                        Rpc = new ControllerServiceCapability.Types.RPC { Type = ControllerType.PublishUnpublishVolume },
                    },
                },
            },
            NodeGetCapabilitiesRequest => new NodeGetCapabilitiesResponse
            {
                Capabilities =
                {
                    new NodeServiceCapability { Rpc = new NodeServiceCapability.Types.RPC { Type = NodeType.StageUnstageVolume } },
                },
            },
            NodeGetInfoRequest => new NodeGetInfoResponse
            {
                NodeId = node,
                AccessibleTopology = zone.Length == 0 ? null : new Topology { Segments = { ["zone"] = zone } },
            },
            CreateVolumeRequest create => Create(create),
            DeleteVolumeRequest delete => Delete(delete.VolumeId),
            ControllerPublishVolumeRequest attach => Attach(attach),
            ControllerUnpublishVolumeRequest detach => Detach(detach.VolumeId, detach.NodeId),
            NodeStageVolumeRequest stage => Stage(stage, node),
            NodePublishVolumeRequest publish => Publish(publish.VolumeId, node),
            NodeUnpublishVolumeRequest unpublish => Unpublish(unpublish.VolumeId, node),
            NodeUnstageVolumeRequest unstage => Unstage(unstage.VolumeId, node),
            _ => throw new RpcException(new Status(StatusCode.Unimplemented, $"{request.GetType().Name} is not supported")),
        };

    private CreateVolumeResponse Create(CreateVolumeRequest request)
    {
        Begin($"create {request.Name}");
        if (!_volumes.ContainsKey(request.Name))
        {
            _volumes.Add(request.Name, new SimulatedVolume());
        }

        var created = new Volume { VolumeId = request.Name, CapacityBytes = request.CapacityRange?.RequiredBytes ?? 0 };
        created.AccessibleTopology.AddRange(request.AccessibilityRequirements?.Requisite ?? []);
        return new CreateVolumeResponse { Volume = created };
    }

    private DeleteVolumeResponse Delete(string id)
    {
        Begin($"delete {id}");
        Check(!_volumes.TryGetValue(id, out SimulatedVolume? volume) || volume.Attached.Count == 0, $"deleted attached volume {id}");
        _volumes.Remove(id);
        return new DeleteVolumeResponse();
    }

    private ControllerPublishVolumeResponse Attach(ControllerPublishVolumeRequest request)
    {
        Begin($"attach {request.VolumeId} {request.NodeId}");
        SimulatedVolume volume = Find(request.VolumeId);
        bool isShared =
            request.VolumeCapability.AccessMode.Mode is Mode.MultiNodeReaderOnly or Mode.MultiNodeSingleWriter or Mode.MultiNodeMultiWriter;
        Check(
            isShared || volume.Attached.All(n => n == request.NodeId),
            $"attached volume {request.VolumeId} to {request.NodeId} and another node"
        );
        volume.Attached.Add(request.NodeId);
        return new ControllerPublishVolumeResponse { PublishContext = { ["node"] = request.NodeId } };
    }

    private ControllerUnpublishVolumeResponse Detach(string id, string node)
    {
        Begin($"detach {id} {node}");
        if (_volumes.TryGetValue(id, out SimulatedVolume? volume))
        {
            string[] nodes = [.. volume.Attached.Where(n => node.Length == 0 || n == node)];
            foreach (string user in nodes.Where(n => !_lost.Contains(n)))
            {
                Check(!volume.Published.Contains(user), $"detached volume {id} while {user} used it");
                Check(!volume.Staged.Contains(user), $"detached volume {id} from {user} before it was unstaged");
            }

            volume.Attached.ExceptWith(nodes);
        }

        return new ControllerUnpublishVolumeResponse();
    }

    private NodeStageVolumeResponse Stage(NodeStageVolumeRequest request, string node)
    {
        Begin($"stage {request.VolumeId} {node}");
        bool isAttached = Find(request.VolumeId).Attached.Contains(node) && request.PublishContext["node"] == node;
        Check(isAttached, $"staged volume {request.VolumeId} on {node} before it was attached");
        Find(request.VolumeId).Staged.Add(node);
        return new NodeStageVolumeResponse();
    }

    private NodePublishVolumeResponse Publish(string id, string node)
    {
        Begin($"publish {id} {node}");
        Check(Find(id).Staged.Contains(node), $"published volume {id} on {node} before it was staged");
        Find(id).Published.Add(node);
        return new NodePublishVolumeResponse();
    }

    private NodeUnpublishVolumeResponse Unpublish(string id, string node)
    {
        Begin($"unpublish {id} {node}");
        _volumes.GetValueOrDefault(id)?.Published.Remove(node);
        return new NodeUnpublishVolumeResponse();
    }

    private NodeUnstageVolumeResponse Unstage(string id, string node)
    {
        Begin($"unstage {id} {node}");
        SimulatedVolume? volume = _volumes.GetValueOrDefault(id);
        Check(volume?.Published.Contains(node) != true, $"unstaged volume {id} on {node} before it was unpublished");
        volume?.Staged.Remove(node);
        return new NodeUnstageVolumeResponse();
    }

    private void Begin(string call)
    {
        if (Fail(call) is { } code)
        {
            throw new RpcException(new Status(code, $"simulated error of '{call}'"));
        }

        _calls.Add(call);
    }

    private void Check(bool isValid, string violation)
    {
        if (!isValid)
        {
            _violations.Add(violation);
        }
    }

    private SimulatedVolume Find(string id) =>
        _volumes.GetValueOrDefault(id) ?? throw new RpcException(new Status(StatusCode.NotFound, $"volume {id} does not exist"));
}

/// <summary>Tracks where a <see cref="SimulatedStorage"/> volume is attached, staged and published.</summary>
internal sealed class SimulatedVolume
{
    /// <summary>The nodes to which the volume is attached.</summary>
    public SortedSet<string> Attached { get; } = new(StringComparer.Ordinal);

    /// <summary>The nodes on which the volume is staged.</summary>
    public SortedSet<string> Staged { get; } = new(StringComparer.Ordinal);

    /// <summary>The nodes on which the volume is published (mounted).</summary>
    public SortedSet<string> Published { get; } = new(StringComparer.Ordinal);
}
