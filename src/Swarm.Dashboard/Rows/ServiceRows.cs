// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Client;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Dashboard.Contract;
using Swarm.Scheduler;
using State = Swarm.Api.UpdateStatus.Types.UpdateState;

namespace Swarm.Dashboard.Rows;

/// <summary>Builds service rows.</summary>
internal static class ServiceRows
{
    public static ServiceRow Create(Service service, IReadOnlyCollection<ClusterTask> tasks)
    {
        ServiceProgress progress = ServiceProgress.Of(service, tasks);
        return new ServiceRow(
            service.Id,
            progress.Name,
            ModeOf(service.Spec),
            (service.Spec?.Task).GetWorkName(),
            RowText.Of(progress.Phase)
        )
        {
            HasImage = service.Spec?.Task?.Container is not null,
            IsInProcess = service.Spec?.Task?.Generic?.Payload?.Is(InProcessSpec.Descriptor) == true,
            Desired = progress.Desired,
            Running = progress.Running,
            Updated = progress.Updated,
            IsUpdating = service.UpdateStatus?.State is State.Updating or State.RollbackStarted,
            UpdateAt = service.UpdateStatus?.CompletedAt.ToTime() ?? service.UpdateStatus?.StartedAt.ToTime() ?? FindLastChange(service),
            CanRollBack = service.PreviousSpec is not null,
            Reason = RowText.Message(progress.Reason),
            Stack =
                service.Spec?.Annotations?.Labels.TryGetValue(ObjectNaming.StackLabel, out string? stack) == true
                    ? RowText.OrNull(stack)
                    : null,
            Ports = RowText.OrNull(string.Join(", ", PortsOf(service).Select(Describe))),
            Hosts = PublishedService.TryRead(service, out PublishedService? published, out _)
                ? RowText.OrNull(string.Join(", ", published.GetHosts()))
                : null,
            WaitsForData = tasks.Any(static t =>
                t.ObservedState() == TaskState.Pending && PendingReason.Has(t, PlacementReason.DataNotAvailable)
            ),
            IsPending = IsPending(tasks),
            IsSleeping = progress.Desired == 0 && ScaledReplicas.FindRange(service.Spec)?.Min == 0,
        };
    }

    public static string NameOf(Service service) => service.Spec?.Annotations?.Name ?? service.Id;

    // A new task is pending briefly too, but has no problem until the scheduler has rejected it.
    private static bool IsPending(IReadOnlyCollection<ClusterTask> tasks) =>
        tasks.Any(static t => t.MustRun() && t.ObservedState() == TaskState.Pending && t.GetProblem().Length > 0)
        && !tasks.Any(static t => t.MustRun() && t.ObservedState() is > TaskState.Pending and < TaskState.Running);

    // Needed as a fallback because scaling clears the update status.
    private static DateTimeOffset? FindLastChange(Service service) =>
        service.PreviousSpec is null ? null : service.Meta?.UpdatedAt.ToTime();

    private static string ModeOf(ServiceSpec? spec) =>
        spec?.ModeCase switch
        {
            ServiceSpec.ModeOneofCase.Global => "global",
            ServiceSpec.ModeOneofCase.ReplicatedJob => "replicated-job",
            ServiceSpec.ModeOneofCase.GlobalJob => "global-job",
            _ => "replicated",
        };

    private static IEnumerable<PortConfig> PortsOf(Service service) =>
        service.Endpoint?.Ports is { Count: > 0 } allocated ? allocated : service.Spec?.Endpoint?.Ports ?? [];

    private static string Describe(PortConfig port)
    {
        string protocol = port.Protocol.ToString().ToLowerInvariant();
        string published = port.PublishedPort == 0 ? "" : string.Create(CultureInfo.InvariantCulture, $"{port.PublishedPort}→");
        string place = port.PublishMode == PortConfig.Types.PublishMode.Host ? " (host mode)" : "";
        return string.Create(CultureInfo.InvariantCulture, $"{published}{port.TargetPort}/{protocol}{place}");
    }
}
