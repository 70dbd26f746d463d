// SPDX-License-Identifier: Apache-2.0
using Microsoft.AspNetCore.Http;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Client;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.EngineApi.Forwarding;
using Swarm.EngineApi.Http;
using Swarm.EngineApi.Images;
using Swarm.EngineApi.Networks;
using Swarm.EngineApi.Objects;
using Swarm.EngineApi.Secrets;
using Swarm.EngineApi.Services.Specs;
using Swarm.Scheduler.Internal;
using Swarm.Store;
using Mode = Swarm.Api.ServiceSpec.ModeOneofCase;
using PullOptions = Swarm.Api.ContainerSpec.Types.PullOptions;
using Rollback = Swarm.Api.UpdateServiceRequest.Types.Rollback;
using UpdateState = Swarm.Api.UpdateStatus.Types.UpdateState;

namespace Swarm.EngineApi.Services;

/// <summary>Handles the service routes.</summary>
internal sealed class ServiceRoutes(ClusterAccess cluster, INodeEngine engine, ImageResolver images, TimeProvider time)
{
    private const string Kind = "service";

    public static void Map(RouteGroup<ServiceRoutes> routes)
    {
        routes.Get("/services", static (r, request) => r.ListAsync(request));
        routes.Get("/services/{id}", static (r, request) => r.GetAsync(request));
        routes.Post("/services/create", static (r, request) => r.CreateAsync(request));
        routes.Post("/services/{id}/update", static (r, request) => r.UpdateAsync(request));
        routes.Delete("/services/{id}", static (r, request) => r.RemoveAsync(request));
    }

    private async Task ListAsync(EngineRequest request)
    {
        Filters filters = request.ReadFilters("id", "label", "mode", "name", "runtime");
        bool hasStatus = request.Version >= new Version(1, 41) && request.StrictFlag("status");
        StoreView state = await cluster.ReadForListAsync(request, Kind);
        List<DockerService> services =
        [
            .. ClusterObjects
                .InOrder(state.All<Service>())
                .Where(s =>
                    ClusterObjects.Matches(filters, s.Id, s.Spec?.Annotations?.Name ?? "", s.Spec?.Annotations)
                    && filters.Matches("mode", GetName(s.Spec?.ModeCase))
                    && ClusterObjects.MatchesRuntime(filters, s.Spec?.Task)
                )
                .Select(s => ToResponse(state, s)),
        ];
        if (hasStatus && services.Count > 0)
        {
            // Statuses are returned in the same order as the IDs.
            IReadOnlyList<ListServiceStatusesResponse.Types.ServiceStatus> statuses = await cluster
                .GetClient(request)
                .Services.GetStatusesAsync(services.Select(static s => s.Id), request.Aborted);
            foreach ((DockerService service, ListServiceStatusesResponse.Types.ServiceStatus status) in services.Zip(statuses))
            {
                service.ServiceStatus = ServiceMapping.ToDocker(status);
            }
        }

        await request.WriteAsync(services);
    }

    private async Task GetAsync(EngineRequest request)
    {
        bool insertDefaults = request.StrictFlag("insertDefaults");
        StoreView state = await cluster.ReadAsync(request);
        Service service = ClusterObjects.Find<Service>(state, Kind, request.Path("id"));
        DockerService shown = ToResponse(state, service, insertDefaults);
        if (FindSetupProblem(service, state) is { } problem)
        {
            // A paused update is the only state for which the Docker CLI stops waiting and prints a reason. Nothing is stored, so the
            // service starts once a node can run it.
            var paused = new UpdateStatus
            {
                State = UpdateState.Paused,
                StartedAt = service.Meta.UpdatedAt,
                Message = problem,
            };
            shown = ToResponse(state, service.WithUpdateStatus(paused), insertDefaults);
        }
        else if (shown.UpdateStatus is { } update && update.State != "completed")
        {
            update.Message += FindReason(service, [.. state.TasksByService(service.Id)]) is { Length: > 0 } reason ? $": {reason}" : "";
        }

        await request.WriteAsync(shown);
    }

    private static DockerService ToResponse(StoreView state, Service service, bool insertDefaults = false)
    {
        DockerService shown = ServiceMapping.ToDocker(service, insertDefaults);
        VersionNames.ApplyDisplayNames(state, shown.Spec);
        VersionNames.ApplyDisplayNames(state, shown.PreviousSpec);
        return shown;
    }

    private string? FindSetupProblem(Service service, StoreView state)
    {
        if (time.GetUtcNow() - service.Meta?.UpdatedAt?.ToDateTimeOffset() < SetupCheck.Delay)
        {
            return null;
        }

        ClusterTask[] tasks = [.. state.TasksByService(service.Id)];
        if (ServiceProgress.Of(service, tasks).Phase != ServicePhase.Converging)
        {
            return null;
        }

        ClusterTask[] recent = Array.FindAll(tasks, t => t.MustRun() || t.Meta?.UpdatedAt.ToTime() >= service.Meta?.UpdatedAt.ToTime());
        return SetupCheck.FindRepeatedFailure(service, recent) is { } failed
            ? $"its tasks cannot start: {UntrustedText.Sanitize(failed.Status.Err)}"
            : SetupCheck.FindProblem(service, tasks.Where(static t => t.DesiredState <= TaskState.Complete), [.. state.All<Node>()]);
    }

    // The Docker CLI shows only the update's message, so the reason has to be appended to it.
    private static string FindReason(Service service, ClusterTask[] tasks)
    {
        string? failedId = service.UpdateStatus.GetFailedTaskId();
        if (Array.Find(tasks, t => t.Id == failedId) is { } failed)
        {
            return failed.GetProblem();
        }

        if (service.UpdateStatus.State == UpdateState.Updating && !service.HasWaitingCanaries())
        {
            return ServiceProgress.Of(service, tasks).Reason;
        }

        return "";
    }

    private async Task CreateAsync(EngineRequest request)
    {
        DockerServiceSpec sent = await request.ReadAsync<DockerServiceSpec>();
        await ResolveNetworksAsync(request, await cluster.ReadAsync(request), sent);
        ServiceSpec spec = ServiceSpecMapping.ToSpec(sent, request.Version);
        string? credentials = RegistryHeader.Read(request);
        if (!string.IsNullOrEmpty(credentials) && spec.Task.Container is { } container)
        {
            container.PullOptions = new PullOptions { RegistryAuth = credentials };
        }

        List<string>? warnings = await AddDigestAsync(request, spec);
        warnings = await AddDataRisksAsync(request, spec, null, warnings);
        CreateServiceResponse created = await cluster.Control.CreateServiceAsync(
            new CreateServiceRequest { Spec = spec },
            cancellationToken: request.Aborted
        );
        warnings = await AddMissingNodesAsync(request, created.Service, warnings);
        await request.WriteAsync(new DockerServiceCreated { Id = created.Service.Id, Warnings = warnings }, StatusCodes.Status201Created);
    }

    private async Task UpdateAsync(EngineRequest request)
    {
        DockerServiceSpec sent = await request.ReadAsync<DockerServiceSpec>();
        var version = new ObjectVersion { Index = request.ObjectVersion(Kind) };
        StoreView state = await cluster.ReadAsync(request);
        await ResolveNetworksAsync(request, state, sent);

        // Like Docker, validate the spec before reporting a missing service.
        Service? stored = ClusterObjects.TryFind<Service>(state, Kind, request.Path("id"));
        ServiceSpec spec = ServiceSpecMapping.ToSpec(sent, request.Version, stored?.Spec);
        if (stored is null)
        {
            throw EngineApiException.NotFound(Kind, request.Path("id"));
        }

        if (spec.Task.Container is { } container)
        {
            container.PullOptions = GetPullOptions(request, stored, container.Image);
        }

        List<string>? warnings = await AddDigestAsync(request, spec);

        // "docker service update" sends this parameter, and "docker stack deploy" does not.
        spec =
            request.Query("registryAuthFrom").Length == 0
                ? ScaledReplicas.Deploy(BatchJobSchedule.PreservePausedState(spec, stored.Spec), stored.Spec)
                : spec;
        Rollback rollback = request.Query("rollback") switch
        {
            "" or "none" => Rollback.None,
            "previous" => Rollback.Previous,
            var other => throw EngineApiException.ServerError($"unrecognized rollback option {other}"),
        };
        ServiceSpec? next = rollback == Rollback.Previous ? stored.PreviousSpec : spec;
        warnings = await AddDataRisksAsync(request, next ?? spec, stored.Spec, warnings);
        UpdateServiceResponse updated = await cluster.Control.UpdateServiceAsync(
            new UpdateServiceRequest
            {
                ServiceId = stored.Id,
                ServiceVersion = version,
                Spec = spec,
                Rollback = rollback,
            },
            cancellationToken: request.Aborted
        );
        warnings = await AddMissingNodesAsync(request, updated.Service, warnings);
        await request.WriteAsync(new DockerServiceUpdated { Warnings = warnings });
    }

    private async Task RemoveAsync(EngineRequest request)
    {
        Service service = await cluster.FindAsync<Service>(request, Kind);
        await cluster.Control.RemoveServiceAsync(new RemoveServiceRequest { ServiceId = service.Id }, cancellationToken: request.Aborted);
        await request.WriteEmptyAsync();
    }

    // Clients can refer to a network by name or ID. Normalize to IDs.
    private async Task ResolveNetworksAsync(EngineRequest request, IStoreReader state, DockerServiceSpec spec)
    {
        foreach (DockerNetworkAttachmentConfig network in (spec.TaskTemplate.Networks ?? []).Concat(spec.Networks ?? []))
        {
            network.Target = ClusterObjects.TryFind<Network>(state, "network", network.Target)?.Id
                ?? throw await RejectNetworkAsync(request, network.Target);
        }
    }

    private async Task<EngineApiException> RejectNetworkAsync(EngineRequest request, string name) =>
        await engine.HasNetworkAsync(name, request.Aborted)
            ? EngineApiException.Forbidden(
                $"The network {name} cannot be used with services. Only networks scoped to the swarm can be used, "
                    + "such as those created with the overlay driver."
            )
            : EngineApiException.NotFound("network", name);

    // Responses do not contain the credentials, so a client cannot send them back.
    private static PullOptions? GetPullOptions(EngineRequest request, Service stored, string image)
    {
        if (RegistryHeader.Read(request) is { Length: > 0 } credentials)
        {
            return new PullOptions { RegistryAuth = credentials };
        }

        ServiceSpec? source = request.Query("registryAuthFrom") switch
        {
            "" or "spec" => stored.Spec,
            "previous-spec" => stored.PreviousSpec ?? throw EngineApiException.ServerError("service does not have a previous spec"),
            _ => throw EngineApiException.ServerError("unsupported registryAuthFrom value"),
        };
        ContainerSpec container = source?.Task?.Container ?? throw EngineApiException.ServerError("service does not use container tasks");
        return ImageReference.HaveSameRegistry(image, container.Image) ? container.PullOptions?.Clone() : null;
    }

    // From API 1.30 on, clients resolve the digest themselves.
    private async Task<List<string>?> AddDigestAsync(EngineRequest request, ServiceSpec spec)
    {
        if (request.Version >= new Version(1, 30) || spec.Task.Container is not { } container)
        {
            return null;
        }

        try
        {
            ResolvedImage image = await images.ResolveAsync(
                container.Image,
                RegistryHeader.Decode(container.PullOptions?.RegistryAuth),
                request.Aborted
            );
            container.Image = image.Reference;
            return null;
        }
        catch (SwarmException)
        {
            return
            [
                $"image {container.Image} could not be accessed on a registry to record\n"
                    + $"its digest. Each node will access {container.Image} independently,\n"
                    + "possibly leading to different nodes running different\nversions of the image.\n",
            ];
        }
    }

    // A global service with no eligible node has no task to report the problem, so the Docker CLI would wait silently.
    private async Task<List<string>?> AddMissingNodesAsync(EngineRequest request, Service service, List<string>? warnings)
    {
        if (service.Spec.ModeCase is not (Mode.Global or Mode.GlobalJob) || await cluster.TryReadAsync(request) is not { } state)
        {
            return warnings;
        }

        Node[] nodes = [.. state.All<Node>()];
        ServiceExplanation story = ServiceExplanation.Of(service, [], nodes, time.GetUtcNow());
        return story.MissingNodes is not [var first, ..] || story.MissingNodes.Count < nodes.Length
            ? warnings
            :
            [
                .. warnings ?? [],
                $"service {service.Spec.Annotations.Name} is pending because no node can run it. {first.Node}: {first.Text}",
            ];
    }

    private async Task<List<string>?> AddDataRisksAsync(
        EngineRequest request,
        ServiceSpec spec,
        ServiceSpec? stored,
        List<string>? warnings
    )
    {
        IReadOnlyList<string> risks = await cluster.Client.Services.FindDataRisksAsync(spec, stored, cancellationToken: request.Aborted);
        return risks.Count == 0 ? warnings : [.. warnings ?? [], .. risks];
    }

    private static string GetName(Mode? mode) =>
        mode switch
        {
            Mode.Replicated => "replicated",
            Mode.Global => "global",
            Mode.ReplicatedJob => "replicated-job",
            Mode.GlobalJob => "global-job",
            _ => "",
        };
}
