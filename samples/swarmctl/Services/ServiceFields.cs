// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Client;
using Swarm.Core;
using ServiceStatus = Swarm.Api.ListServiceStatusesResponse.Types.ServiceStatus;
using UpdateState = Swarm.Api.UpdateStatus.Types.UpdateState;

namespace Swarm.Samples.Swarmctl;

/// <summary>Builds the <c>service inspect</c> output.</summary>
internal static class ServiceFields
{
    /// <summary>Gets the fields to display for a service.</summary>
    /// <param name="status">The service's task counts.</param>
    /// <param name="tasks">The service's tasks, including finished ones.</param>
    /// <param name="names">Resolves IDs to display names.</param>
    /// <param name="references">The names of the secrets, configs and volumes that a process references, keyed by ID.</param>
    /// <param name="scheduleStatus">The schedule status, if the service is a scheduled batch job.</param>
    public static FieldList Of(
        Service service,
        ServiceStatus status,
        IReadOnlyCollection<ClusterTask> tasks,
        Names names,
        IReadOnlyDictionary<string, string> references,
        Api.Ext.ScheduleStatus scheduleStatus,
        DateTimeOffset now
    )
    {
        var fields = new FieldList();
        fields.Add("ID", service.Id);
        fields.Add("Name", service.Spec?.Annotations?.Name ?? "");
        fields.AddLabels("Labels", "  ", service.Spec?.Annotations?.Labels);
        fields.Add("Replicas", Replicas(service, status));
        fields.AddIfSet("Scaling", ScalingFlags.Describe(service.Spec));
        fields.AddIfSet("Start After", string.Join(", ", (service.Spec?.Annotations).GetStartDependencies()));
        BatchJobFields.Add(fields, service, tasks, scheduleStatus, now);
        if (service.UpdateStatus is { } update && update.State != UpdateState.Unknown)
        {
            fields.AddHeading("Update Status");
            fields.Add(" State", Wire.Name(update.State));
            fields.AddIfSet(" Started", Human.Ago(update.StartedAt, now));
            fields.AddIfSet(" Completed", Human.Ago(update.CompletedAt, now));
            fields.AddIfSet(" Message", update.GetDisplayMessage());
        }

        CrashLoops(fields, tasks, names, now);
        LastError(fields, tasks, names, now);
        PolicyFields.Add(fields, "Update Config", service.Spec?.Update);
        PolicyFields.Add(fields, "Rollback Config", service.Spec?.Rollback);
        fields.AddHeading("Template");
        WorkFields.Add(fields, service.Spec?.Task, references, " ");
        IEnumerable<PortConfig> ports = service.Endpoint is { Ports.Count: > 0 } endpoint
            ? endpoint.Ports
            : service.Spec?.Endpoint?.Ports ?? Enumerable.Empty<PortConfig>();
        fields.AddIfSet("Ports", string.Join(", ", ports.Select(p => TaskFields.Port(p) + PortOptions(service, p))));
        fields.AddIfSet("Networks", string.Join(", ", (service.Spec?.Task?.Networks ?? []).Select(n => NetworkText(n, names))));
        fields.AddIfSet("Endpoint Mode", service.Spec?.Endpoint?.Mode == EndpointSpec.Types.ResolutionMode.Dnsrr ? "DNSRR" : "");
        return fields;
    }

    private static string PortOptions(Service service, PortConfig port) =>
        PublishOptions.Get(service.Spec?.Annotations, port).ToString() is { Length: > 0 } options ? $" ({options})" : "";

    private static string NetworkText(NetworkAttachmentConfig network, Names names) =>
        names.Network(network.Target) + (network.Aliases.Count > 0 ? $" (alias {string.Join(", ", network.Aliases)})" : "");

    // Adds a line for each crash-looping task.
    private static void CrashLoops(FieldList fields, IEnumerable<ClusterTask> tasks, Names names, DateTimeOffset now)
    {
        foreach (ClusterTask task in tasks.Where(t => t.IsCrashLoop(now)))
        {
            string restarts = string.Create(CultureInfo.InvariantCulture, $"{task.GetRestarts()} restarts in a row");
            DateTimeOffset start = (task.Meta?.CreatedAt.ToTime() ?? now) + task.GetRestartDelay();
            string next =
                task.DesiredState < TaskState.Running && start > now
                    ? ", next start in " + GoDuration.Format(TimeSpan.FromSeconds(Math.Ceiling((start - now).TotalSeconds)))
                    : "";
            fields.Add("Crash Loop", $"{PsTable.NameOf(task, names)}: {task.ExplainHold() ?? restarts + next}");
        }
    }

    private static void LastError(FieldList fields, IEnumerable<ClusterTask> tasks, Names names, DateTimeOffset now)
    {
        ClusterTask? last = tasks.Where(static t => t.GetProblem().Length > 0).MaxBy(static t => t.Status.Timestamp?.ToDateTimeOffset());
        if (last is not null)
        {
            fields.AddHeading("Last Error");
            fields.Add(" Task", last.Id);
            fields.AddIfSet(" Node", names.Node(last.NodeId));
            fields.Add(" State", TaskTables.LastState(last, now));
            fields.Add(" Reason", last.GetProblem());
        }
    }

    /// <summary>Formats the running and desired task counts, such as "3/5". For a batch job, uses the completed and total counts.</summary>
    /// <param name="status">The service's task counts.</param>
    /// <returns>The formatted counts.</returns>
    public static string Replicas(Service service, ServiceStatus status) =>
        service.Spec?.ModeCase switch
        {
            ServiceSpec.ModeOneofCase.ReplicatedJob when !BatchJobRuns.HasStarted(service) && service.GetRun() == 0 => "no runs yet",
            ServiceSpec.ModeOneofCase.ReplicatedJob => string.Create(
                CultureInfo.InvariantCulture,
                $"{status.CompletedTasks}/{service.Spec.ReplicatedJob.TotalCompletions} completed"
            ),
            ServiceSpec.ModeOneofCase.GlobalJob => string.Create(
                CultureInfo.InvariantCulture,
                $"{status.CompletedTasks}/{status.CompletedTasks + status.DesiredTasks} completed"
            ),
            _ => string.Create(CultureInfo.InvariantCulture, $"{status.RunningTasks}/{status.DesiredTasks}"),
        };
}
