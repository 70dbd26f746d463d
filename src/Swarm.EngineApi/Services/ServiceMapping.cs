// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core.Internal;
using Swarm.EngineApi.Json;
using Swarm.EngineApi.Objects;
using Swarm.EngineApi.Services.Specs;
using Status = Swarm.Api.UpdateStatus.Types.UpdateState;

namespace Swarm.EngineApi.Services;

/// <summary>Converts stored services to Engine API messages. This class is thread-safe.</summary>
internal static class ServiceMapping
{
    /// <summary>Converts a service for a response.</summary>
    /// <param name="service">The stored service.</param>
    /// <param name="insertDefaults">True to replace missing values in the spec with their defaults.</param>
    /// <returns>The service, without task counts.</returns>
    public static DockerService ToDocker(Service service, bool insertDefaults = false)
    {
        ServiceSpec stored = service.Spec ?? new ServiceSpec();
        DockerServiceSpec spec = ServiceSpecMapping.ToDocker(stored);
        if (insertDefaults)
        {
            SpecDefaults.Insert(spec, stored);
        }

        return new DockerService
        {
            Spec = spec,
            PreviousSpec = service.PreviousSpec is { } previous ? ServiceSpecMapping.ToDocker(previous) : null,
            Endpoint = EndpointMapping.ToDocker(service.Endpoint ?? new Endpoint()),
            UpdateStatus = service.UpdateStatus is { } update ? ToDocker(update) : null,
            JobStatus = service.JobStatus is { } batchJob ? ToDocker(batchJob) : null,
        }.WithIdAndTimes(service);
    }

    /// <summary>Converts a service's task counts.</summary>
    public static DockerServiceStatus ToDocker(ListServiceStatusesResponse.Types.ServiceStatus status) =>
        new()
        {
            RunningTasks = status.RunningTasks,
            DesiredTasks = status.DesiredTasks,
            CompletedTasks = status.CompletedTasks,
        };

    private static DockerUpdateStatus ToDocker(UpdateStatus status) =>
        new()
        {
            State = status.State switch
            {
                Status.Updating => "updating",
                Status.Paused => "paused",
                Status.Completed => "completed",
                Status.RollbackStarted => "rollback_started",
                Status.RollbackPaused => "rollback_paused",
                Status.RollbackCompleted => "rollback_completed",
                _ => "",
            },
            StartedAt = status.StartedAt is { } started && started.Seconds != 0 ? GoTime.Format(started) : "",
            CompletedAt = status.CompletedAt is { } completed && completed.Seconds != 0 ? GoTime.Format(completed) : "",

            Message = status.State == Status.RollbackCompleted ? "rollback completed" : StatusText.WithoutTags(status.Message),
        };

    private static DockerJobStatus ToDocker(JobStatus status) =>
        new()
        {
            JobIteration = new DockerObjectVersion { Index = status.JobIteration?.Index ?? 0 },
            LastExecution = GoTime.FormatStored(status.LastExecution),
        };
}
