// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Google.Protobuf;
using Google.Protobuf.Collections;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Client;
using Swarm.Client.Internal;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Dashboard.Contract;
using Swarm.Dashboard.Rows;
using Swarm.Jobs;
using Swarm.Rpc.Internal;

namespace Swarm.Dashboard.Details;

/// <summary>Reads cluster state that changes too rarely to be in the live stream. Thread-safe.</summary>
/// <param name="client">The cluster client. Failed calls surface as <see cref="SwarmException"/>.</param>
internal sealed class ClusterReader(SwarmClient client)
{
    /// <summary>Reads the networks, secrets, configs and volumes.</summary>
    public async Task<ClusterObjects> ReadObjectsAsync(CancellationToken cancel) =>
        new ObjectRows(await client.Services.ListAsync(null, cancel), await ListHostsAsync(cancel)).Create(
            await client.Networks.ListAsync(null, cancel),
            await client.Secrets.ListAsync(null, cancel),
            await client.Configs.ListAsync(null, cancel),
            await client.Volumes.ListAsync(null, cancel),
            await client.Volumes.ListLocalAsync(cancel)
        );

    /// <summary>Detects which features the cluster uses. Does not require a leader.</summary>
    public async Task<Features> ReadFeaturesAsync(CancellationToken cancel)
    {
        WorkStatus[] work =
        [
            .. (await ListAsync(ClaimIds.WorkResourceKind, [], cancel)).Select(static r => WorkStatus.Parser.ParseFrom(r.Payload.Value)),
        ];
        bool hasWork = work.Length > 0;
        return new Features(
            Queues: Array.Exists(work, static w => ClaimIds.GetKind(w.Work) == WorkKind.Job),
            Schedules: Array.Exists(work, static w => w.Schedules > 0),
            Keys: Array.Exists(work, static w => ClaimIds.GetKind(w.Work) != WorkKind.Job),
            Networks: hasWork && (await client.Networks.ListAsync(null, cancel)).Any(IsOfUser),
            Secrets: hasWork
                && (await client.Secrets.ListAsync(null, cancel)).Count + (await client.Configs.ListAsync(null, cancel)).Count > 0,
            Volumes: hasWork && (await client.Volumes.ListAsync(null, cancel)).Count > 0
        );

        static bool IsOfUser(Network network) =>
            network.Spec is { Ingress: false } spec && spec.Annotations?.Labels.ContainsKey(NetworkObjects.PredefinedLabel) != true;
    }

    /// <summary>
    /// Gets an anti-forgery token that is shared by all of the cluster's dashboards and can't be derived without read access.
    /// </summary>
    public async Task<string> ReadPageTokenAsync(CancellationToken cancel)
    {
        ListClustersResponse all = await ApiCalls.CallAsync(
            new Control.ControlClient(client.Invoker).ListClustersAsync(new(), cancellationToken: cancel)
        );

        // The cluster ID appears in every certificate, so mix in the exact creation time, which does not.
        string secret = string.Concat(all.Clusters.Select(static cluster => $"{cluster.Id} {cluster.Meta?.CreatedAt}"));
        return Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(secret)));
    }

    /// <summary>Reads the most recent changes, newest first.</summary>
    /// <param name="count">The maximum number of changes.</param>
    /// <param name="showsValues">True to show the values of environment variables.</param>
    /// <param name="cancel">Cancels the calls.</param>
    public async Task<IReadOnlyList<ChangeRow>> ReadChangesAsync(int count, bool showsValues, CancellationToken cancel)
    {
        (Resource Resource, ChangeRecord Record)[] records =
        [
            .. ManagerRecords.ReadChanges(await ListAsync(ManagerRecords.ChangeKind, [], cancel)).Take(count),
        ];
        string[] prefixes =
        [
            .. records
                .Select(static r => r.Record)
                .Where(IsUpdate)
                .Select(static r => ServiceRevisions.GetNamePrefix(r.ObjectId))
                .Distinct(StringComparer.Ordinal),
        ];
        ILookup<string?, ServiceRevision?> revisions = (
            prefixes.Length == 0 ? [] : await ListAsync(ServiceRevisions.Kind, prefixes, cancel)
        ).ToLookup(ServiceRevisions.GetServiceId, ServiceRevisions.Read);
        return [.. records.Select(r => CreateRow(r.Resource, r.Record))];

        ChangeRow CreateRow(Resource resource, ChangeRecord change)
        {
            IReadOnlyList<SettingChange> changes = IsUpdate(change)
                ? Compare(revisions[change.ObjectId], change.SpecVersion, showsValues)
                : [];
            return new ChangeRow(
                resource.Id,
                resource.Meta?.CreatedAt.ToTime(),
                change.Author,
                RowText.Of(change.Action),
                change.Kind,
                change.ObjectId,
                change.Name,
                changes
            )
            {
                Summary = RowText.OrNull(change.Summary),
                Stack = RowText.OrNull(change.Stack),
            };
        }
    }

    /// <summary>Reads the overview: certificates, upcoming batch job runs and autoscaling status.</summary>
    public async Task<Overview> ReadOverviewAsync(DateTimeOffset now, IReadOnlyList<LoadRow> load, CancellationToken cancel)
    {
        IReadOnlyList<Service> services = await client.Services.ListAsync(null, cancel);
        IEnumerable<NextRun> batchJobs =
            from resource in await ListAsync(ManagerRecords.ScheduleKind, [], cancel)
            join service in services on ManagerRecords.GetKey(ManagerRecords.ScheduleKind, resource) equals service.Id
            let status = ManagerRecords.ReadSchedule(resource)
            let next = BatchJobSchedule.IsPaused(service.Spec.Annotations) ? null : status.Next.ToTime()
            orderby status.Problem.Length == 0, next is null, next
            select new NextRun(
                service.Id,
                next,
                BatchJobSchedule.Describe(service.Spec),
                RowText.Message(status.Problem),
                [.. status.History.Reverse().Select(BatchJobSchedule.Describe)]
            );
        IEnumerable<CertificateRow> certificates = (await ReadCertificatesAsync(cancel))
            .Concat((await ReadHostsAsync(null, cancel)).Where(static h => h.Kind == "host"))
            .OrderBy(static c => c.Problem is null)
            .ThenBy(static c => c.ExpiresAt);
        IEnumerable<ScalingRow> scaling = (
            await ReadScalingAsync([.. services.Where(static s => ScalingSettings.Find(s.Spec) is not null)], 1, cancel)
        )
            .OrderBy(static s => s.Problem is null)
            .ThenByDescending(static s => s.Decisions is [var last] ? last.At : null);
        return new Overview(now, load, [.. certificates], [.. batchJobs], [.. scaling]);
    }

    /// <summary>Describes whether a service's ports preserve client addresses. Ports with the same result share a message.</summary>
    public async Task<IReadOnlyList<string>> ReadClientAddressesAsync(Service service, CancellationToken cancel)
    {
        if (service.Endpoint is not { Ports.Count: > 0 } endpoint)
        {
            return [];
        }

        IReadOnlyList<Node> nodes = await client.Nodes.ListAsync(null, cancel);
        IReadOnlyList<ClusterTask> tasks = await client.Tasks.ListAsync(
            new() { ServiceIds = { service.Id }, DesiredStates = { TaskState.Running } },
            cancel
        );
        return
        [
            .. from port in endpoint.Ports
            group port.PublishedPort > 0 ? port.PublishedPort : port.TargetPort by ClientAddressReports.GetSourceNatReason(
                service,
                port,
                nodes,
                tasks
            ) into ports
            select $"{string.Join(", ", ports.Distinct())}: "
                + (ports.Key.Length == 0 ? "preserved: tasks see the original client address" : $"translated because {ports.Key}"),
        ];
    }

    /// <summary>Reads the host names of a service.</summary>
    /// <param name="service">The service name, or null for all services.</param>
    /// <param name="cancel">Cancels the call.</param>
    public async Task<IReadOnlyList<CertificateRow>> ReadHostsAsync(string? service, CancellationToken cancel) =>
        [
            .. from host in await ListHostsAsync(cancel)
            where service is null || host.Services.Contains(service)
            orderby host.Host
            select new CertificateRow(host.Source == HostStatus.Types.Source.None ? "http" : "host", host.Host, host.ExpiresAt.ToTime())
            {
                Problem = RowText.Message(host.Problem),
            },
        ];

    /// <summary>Reads the autoscaling status of services, omitting those that have never used it.</summary>
    /// <param name="decisions">The maximum number of decisions per service.</param>
    /// <param name="cancel">Cancels the call.</param>
    public async Task<IReadOnlyList<ScalingRow>> ReadScalingAsync(IReadOnlyList<Service> services, int decisions, CancellationToken cancel)
    {
        string[] names = [.. services.Select(static s => ManagerRecords.GetName(ManagerRecords.ScalingKind, s.Id))];
        ILookup<string?, Resource> stored = (names.Length == 0 ? [] : await ListAsync(ManagerRecords.ScalingKind, names, cancel)).ToLookup(
            static r => ManagerRecords.GetKey(ManagerRecords.ScalingKind, r)
        );
        return
        [
            .. from service in services
            let status = ManagerRecords.ReadScaling(stored[service.Id].FirstOrDefault())
            let rule = Describe(service.Spec)
            where rule is not null || status.Decisions.Count > 0
            select new ScalingRow(
                service.Id,
                rule,
                rule is null ? null : RowText.Message(status.Problem),
                [
                    .. status
                        .Decisions.Reverse()
                        .Take(decisions)
                        .Select(static d => new DecisionRow(d.DecidedAt.ToTime(), d.FromReplicas, d.ToReplicas, d.Reason)),
                ]
            ),
        ];
    }

    private static string? Describe(ServiceSpec spec) =>
        ScalingSettings.Find(spec) is { } settings
            ? string.Create(
                CultureInfo.InvariantCulture,
                $"{settings.Min} to {settings.Max} tasks, by {spec.Annotations.Labels.GetValueOrDefault(ScalingSettings.OnLabel) ?? settings.Targets[0].Source}"
            )
            : null;

    private static bool IsUpdate(ChangeRecord change) => change.Action == ChangeRecord.Types.Action.Changed && change.SpecVersion > 0;

    private static IReadOnlyList<SettingChange> Compare(IEnumerable<ServiceRevision?> revisions, ulong specVersion, bool showsValues)
    {
        ServiceRevision? revision = revisions.FirstOrDefault(r => r?.SpecVersion == specVersion);
        if (revision?.Spec is null)
        {
            return [];
        }

        ServiceRevision? previous = revisions.FirstOrDefault(r =>
            r?.Number == (revision.BasedOn > 0 ? revision.BasedOn : revision.Number - 1)
        );
        return previous?.Spec is null ? [] : SettingChanges.Between(previous.Spec, revision.Spec, showsValues);
    }

    private static DateTimeOffset? GetExpiry(ByteString? pem)
    {
        try
        {
            List<X509Certificate2> chain = [.. PemCertificates.Read(pem ?? ByteString.Empty)];
            DateTimeOffset end = chain[0].NotAfter.ToUniversalTime();
            chain.ForEach(static c => c.Dispose());
            return end;
        }
        catch (SwarmException)
        {
            return null; // A joining node has no certificate yet.
        }
    }

    private async Task<List<CertificateRow>> ReadCertificatesAsync(CancellationToken cancel)
    {
        IEnumerable<CertificateRow> roots = (await client.Clusters.ListAsync(null, cancel)).Select(static c => new CertificateRow(
            "root",
            ObjectNaming.GetName(c),
            GetExpiry(c.RootCa?.CaCert)
        ));

        // Skip nodes that are down; they renew their certificates when they come back.
        IEnumerable<CertificateRow> nodes = (await client.Nodes.ListAsync(null, cancel))
            .Where(static n => n.Status?.State == NodeStatus.Types.State.Ready)
            .Select(static n => new CertificateRow("node", NodeRows.NameOf(n), GetExpiry(n.Certificate?.Certificate_)))
            .Where(static c => c.ExpiresAt is not null)
            .OrderBy(static c => c.ExpiresAt)
            .Take(1);
        List<CertificateRow> all = [.. roots.Where(static c => c.ExpiresAt is not null), .. nodes];
        try
        {
            all.AddRange(
                (await client.Clients.ListAsync(cancel)).Select(static c => new CertificateRow("client", c.Name, c.ExpiresAt.ToTime()))
            );
        }
        catch (SwarmException e) when (e.Code is SwarmErrorCode.PermissionDenied or SwarmErrorCode.Unimplemented)
        {
            // Only managers may list clients, and SwarmKit managers don't implement the call.
        }

        return all;
    }

    private async Task<HostStatus[]> ListHostsAsync(CancellationToken cancel) =>
        [.. (await ListAsync(ManagerRecords.HostKind, [], cancel)).Select(ManagerRecords.ReadHost).OfType<HostStatus>()];

    private async Task<RepeatedField<Resource>> ListAsync(string kind, string[] prefixes, CancellationToken cancel)
    {
        var request = new ListResourcesRequest
        {
            Filters = new() { Kind = kind, NamePrefixes = { prefixes } },
        };
        return (
            await ApiCalls.CallAsync(new Control.ControlClient(client.Invoker).ListResourcesAsync(request, cancellationToken: cancel))
        ).Resources;
    }
}
