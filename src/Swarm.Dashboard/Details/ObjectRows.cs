// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Client;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Dashboard.Contract;
using Swarm.Dashboard.Rows;

namespace Swarm.Dashboard.Details;

/// <summary>Builds the network, secret, config and volume rows, including which services use each object.</summary>
internal sealed class ObjectRows(IReadOnlyList<Service> services, IReadOnlyList<HostStatus> hosts)
{
    private const string Published = "published ports";

    // Keyed by object ID or name, because older clients reference networks by name.
    private readonly ILookup<(ObjectKind, string), string> _users = services
        .SelectMany(static s => GetUsed(s.Spec ?? new ServiceSpec()).Select(key => (Key: key, s.Id)))
        .ToLookup(static use => use.Key, static use => use.Id);

    /// <summary>Creates the rows for each object kind, sorted by name.</summary>
    public ClusterObjects Create(
        IEnumerable<Network> networks,
        IEnumerable<Secret> secrets,
        IEnumerable<Config> configs,
        IEnumerable<Volume> volumes,
        IEnumerable<LocalVolume> localVolumes
    ) =>
        new(
            Order(networks.Select(Create)),
            Order(CreateVersions(secrets, ObjectKind.Secret)),
            Order(CreateVersions(configs, ObjectKind.Config)),
            Order(volumes.Select(Create).Concat(CreateLocalVolumes(localVolumes)))
        );

    private static ObjectRow[] Order(IEnumerable<ObjectRow> rows) => [.. rows.OrderBy(static r => r.Name, StringComparer.Ordinal)];

    private static IEnumerable<(ObjectKind, string)> GetUsed(ServiceSpec spec)
    {
        TaskSpec task = spec.Task ?? new TaskSpec();
#pragma warning disable CS0612 // Old clients still set this field.
        IEnumerable<string> networks = (task.Networks.Count > 0 ? task.Networks : spec.Networks).Select(static n => n.Target);
#pragma warning restore CS0612
        bool isPublished = spec.Endpoint?.Ports.Any(static p => p.PublishMode == PortConfig.Types.PublishMode.Ingress) == true;
        return
        [
            .. (isPublished ? networks.Append(Published) : networks).Select(static n => (ObjectKind.Network, n)),
            .. (task.Container?.Secrets ?? []).Select(static s => (ObjectKind.Secret, s.SecretId)),
            .. (task.Container?.Configs ?? []).Select(static c => (ObjectKind.Config, c.ConfigId)),
            .. task
                .ResourceReferences.Where(static r => r.ResourceType is ResourceType.Secret or ResourceType.Config)
                .Select(static r => (r.ResourceType == ResourceType.Secret ? ObjectKind.Secret : ObjectKind.Config, r.ResourceId)),
            .. ClusterVolumes.GetRequests(task).Select(static v => (ObjectKind.Volume, v.Source)),
        ];
    }

    private static string[] Remarks(params string?[] remarks) => [.. remarks.OfType<string>()];

    private static string? StackOf(IStoreObject o) => RowText.OrNull(o.GetAnnotations()?.Labels.GetValueOrDefault(ObjectNaming.StackLabel));

    private ObjectRow CreateRow(IStoreObject o, ObjectKind kind, string otherKey = "") =>
        new(
            o.Id,
            o.Name,
            [
                .. _users[(kind, o.Id)]
                    .Union(_users[(kind, o.Name)], StringComparer.Ordinal)
                    .Union(_users[(kind, otherKey)], StringComparer.Ordinal),
            ]
        )
        {
            Stack = StackOf(o),
            CreatedAt = o.Meta?.CreatedAt.ToTime(),
        };

    private ObjectRow Create(Network network) =>
        CreateRow(network, ObjectKind.Network, network.IsIngress() ? Published : "") with
        {
            Driver = network.GetDriver(),
            Subnets = RowText.OrNull(string.Join(", ", network.GetSubnets())),
            Remarks = Remarks(
                network.IsIngress() ? Published : null,
                network.GetOption(NetworkObjects.EncryptedOption) is null ? null : "encrypted",
                network.Spec?.Internal == true ? "internal" : null,
                network.Spec?.Attachable == true ? "attachable" : null
            ),
        };

    private ObjectRow Create(Volume volume) =>
        CreateRow(volume, ObjectKind.Volume, ClusterVolumes.GroupPrefix + volume.Spec?.Group) with
        {
            Driver = volume.Spec?.Driver?.Name,
            Nodes = [.. volume.PublishStatus.Select(static s => s.NodeId)],
            Problem = RowText.Message(volume.GetProblem()),
            Remarks = Remarks(
                DescribeVolumeState(volume),
                volume.Spec?.Availability switch
                {
                    VolumeSpec.Types.VolumeAvailability.Pause => "paused",
                    VolumeSpec.Types.VolumeAvailability.Drain => "drained",
                    _ => null,
                },
                volume.VolumeInfo?.CapacityBytes > 0
                    ? string.Create(CultureInfo.InvariantCulture, $"{volume.VolumeInfo.CapacityBytes / (double)(1 << 30):0.###} GiB")
                    : null
            ),
        };

    private IEnumerable<ObjectRow> CreateVersions(IEnumerable<IStoreObject> all, ObjectKind kind) =>
        from o in all
        let version = DataVersion.Of(o.GetAnnotations())
        group (Data: o, version.Number) by version.Name into versions
        let newest = versions.Max(static v => v.Number)
        from v in versions
        select CreateRow(v.Data, kind) with
        {
            Driver = RowText.OrNull((v.Data as Secret)?.Spec?.Driver?.Name),
            Remarks = Remarks(
                v.Number < newest ? "previous version" : null,
                v.Data is Secret { Internal: true } ? "managed by the cluster" : null,
                hosts.Any(h => h.SecretId == v.Data.Id) ? "certificate in use" : null
            ),
        };

    private IEnumerable<ObjectRow> CreateLocalVolumes(IEnumerable<LocalVolume> onNodes)
    {
        Dictionary<string, ObjectRow> rows = CreateMountedVolumes().ToDictionary(static r => r.Id, StringComparer.Ordinal);
        foreach (IGrouping<string, LocalVolume> copies in onNodes.GroupBy(static v => v.Name))
        {
            // A templated volume name won't match the spec, so find its services through the slot names.
            string id = $"local/{copies.Key}";
            HashSet<string> owners = [.. copies.SelectMany(static c => c.Slots).Select(static slot => slot[..slot.LastIndexOf('.')])];
            IEnumerable<string> users = services.Where(s => owners.Contains(ServiceRows.NameOf(s))).Select(static s => s.Id);
            ObjectRow row = rows.GetValueOrDefault(id) ?? new ObjectRow(id, copies.Key, [.. users]) { Driver = "local", IsLocal = true };
            rows[id] = row with { Copies = [.. copies.Select(VolumeRows.Create)] };
        }

        return rows.Values;
    }

    // These volumes have no cluster object; each node creates them on first use.
    private IEnumerable<ObjectRow> CreateMountedVolumes() =>
        from service in services
        from mount in service.Spec?.Task?.Container?.Mounts ?? []
        where mount is { Type: Mount.Types.Type.Volume, Source.Length: > 0 }
        group service by (Driver: RowText.OrNull(mount.VolumeOptions?.DriverConfig?.Name) ?? "local", mount.Source) into users
        select new ObjectRow(
            $"{users.Key.Driver}/{users.Key.Source}",
            users.Key.Source,
            [.. users.Select(static s => s.Id).Distinct(StringComparer.Ordinal)]
        )
        {
            Driver = users.Key.Driver,
            IsLocal = true,
            Stack = StackOf(users.First()),
        };

    private static string? DescribeVolumeState(Volume volume)
    {
        if (volume.PendingDelete)
        {
            return "being removed";
        }

        return volume.IsCreated() ? null : "not created yet";
    }
}
