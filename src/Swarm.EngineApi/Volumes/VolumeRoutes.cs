// SPDX-License-Identifier: Apache-2.0
using System.Text.Json;
using Microsoft.AspNetCore.Http;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.EngineApi.Forwarding;
using Swarm.EngineApi.Http;
using Swarm.EngineApi.Json;
using Swarm.EngineApi.Objects;

namespace Swarm.EngineApi.Volumes;

/// <summary>Handles the volume routes. Lists include both cluster volumes and the local Docker Engine's volumes.</summary>
internal sealed class VolumeRoutes(ClusterAccess cluster, INodeEngine engine)
{
    /// <summary>The first API version that supports cluster volumes.</summary>
    public static readonly Version FirstVersion = new(1, 42);

    private const string Kind = "volume";

    public static void Map(RouteGroup<VolumeRoutes> routes)
    {
        routes.Get("/volumes", static (r, request) => r.ListAsync(request));
        routes.Get("/volumes/{name}", static (r, request) => r.GetAsync(request));
        routes.Post("/volumes/create", static (r, request) => r.CreateAsync(request));
        routes.Put("/volumes/{name}", static (r, request) => r.UpdateAsync(request));
        routes.Delete("/volumes/{name}", static (r, request) => r.RemoveAsync(request));
    }

    private async Task ListAsync(EngineRequest request)
    {
        Filters filters = request.ReadFilters("dangling", "driver", "label", "name");
        bool? isUnused = filters.GetFlag("dangling");
        using JsonDocument? local = await engine.GetAsync("/volumes" + request.Http.Request.QueryString, request.Aborted);
        string[] warnings = [.. GetItems(local, "Warnings").Select(static w => w.GetString() ?? "")];
        var list = new DockerVolumeList
        {
            Volumes = [.. GetItems(local, "Volumes")],
            Warnings = warnings.Length > 0 ? [.. warnings] : null,
        };
        if (HasClusterVolumes(request))
        {
            try
            {
                IEnumerable<Volume> volumes = (await cluster.ReadAsync(request)).All<Volume>();
                list.Volumes.AddRange(
                    ClusterObjects
                        .InOrder(volumes)
                        .Where(v =>
                            filters.Matches("driver", v.Spec?.Driver?.Name ?? "")
                            && filters.MatchesLabels("label", v.Spec?.Annotations?.Labels)
                            && filters.MatchesPattern("name", ObjectNaming.GetName(v))
                            && (isUnused is null || isUnused == (v.PublishStatus.Count == 0))
                        )
                        .Select(static v => EngineJson.ToElement(VolumeMapping.ToDocker(v)))
                );
            }
            catch (SwarmException e)
            {
                // Still return the engine's volumes.
                (list.Warnings ??= []).Add(e.Message);
            }
        }

        await request.WriteAsync(list);
    }

    private async Task GetAsync(EngineRequest request)
    {
        if (await FindAsync(request) is { } volume)
        {
            await request.WriteAsync(VolumeMapping.ToDocker(volume));
        }
        else
        {
            await ForwardAsync(request);
        }
    }

    private async Task CreateAsync(EngineRequest request)
    {
        DockerVolumeRequest sent = await request.ReadAsync<DockerVolumeRequest>();
        if (sent.ClusterVolumeSpec is null || request.Version < FirstVersion)
        {
            await engine.ForwardAsync(request);
            return;
        }

        CreateVolumeResponse created = await cluster.Control.CreateVolumeAsync(
            new CreateVolumeRequest { Spec = VolumeMapping.ToSpec(sent) },
            cancellationToken: request.Aborted
        );
        await request.WriteAsync(VolumeMapping.ToDocker(created.Volume), StatusCodes.Status201Created);
    }

    private async Task UpdateAsync(EngineRequest request)
    {
        if (!cluster.IsManager)
        {
            throw EngineApiException.Unavailable("volume update only valid for cluster volumes, but swarm is unavailable");
        }

        var version = new ObjectVersion { Index = request.ObjectVersion("swarm object") };
        DockerVolumeUpdate sent = await request.ReadAsync<DockerVolumeUpdate>();
        Volume volume = ClusterObjects.Find<Volume>(await cluster.ReadAsync(request), Kind, request.Path("name"));
        VolumeSpec spec = volume.Spec.ShallowCopy();
        if (sent.Spec is { Availability.Length: > 0 } changed)
        {
            spec.Availability = EnumText.Read<VolumeSpec.Types.VolumeAvailability>(changed.Availability, "Availability");
        }

        await cluster.Control.UpdateVolumeAsync(
            new UpdateVolumeRequest
            {
                VolumeId = volume.Id,
                VolumeVersion = version,
                Spec = spec,
            },
            cancellationToken: request.Aborted
        );
        await request.WriteEmptyAsync();
    }

    private async Task RemoveAsync(EngineRequest request)
    {
        bool force = request.Flag("force");
        if (await FindAsync(request) is { } volume)
        {
            // An unresponsive engine may have a volume with the same name, which would take precedence.
            if (
                volume.Id != request.Path("name")
                && engine.IsConfigured
                && !await engine.IsMissingAsync(GetEnginePath(request), request.Aborted)
            )
            {
                await ForwardAsync(request, mayBeMissing: force);
                return;
            }

            await cluster.Control.RemoveVolumeAsync(
                new RemoveVolumeRequest { VolumeId = volume.Id, Force = force },
                cancellationToken: request.Aborted
            );
            await request.WriteEmptyAsync(StatusCodes.Status204NoContent);
        }
        else if (force && !engine.IsConfigured)
        {
            await request.WriteEmptyAsync(StatusCodes.Status204NoContent);
        }
        else
        {
            await ForwardAsync(request, mayBeMissing: force);
        }
    }

    private static JsonElement[] GetItems(JsonDocument? local, string name) =>
        local is not null && local.RootElement.TryGetProperty(name, out JsonElement items) && items.ValueKind == JsonValueKind.Array
            ? [.. items.EnumerateArray()]
            : [];

    private bool HasClusterVolumes(EngineRequest request) => request.Version >= FirstVersion && cluster.IsManager;

    // As in Docker, a local volume takes precedence over a cluster volume with the same name.
    private async Task<Volume?> FindAsync(EngineRequest request)
    {
        if (!HasClusterVolumes(request))
        {
            return null;
        }

        using JsonDocument? local = await engine.GetAsync(GetEnginePath(request), request.Aborted);
        return local is null ? ClusterObjects.TryFind<Volume>(await cluster.ReadAsync(request), Kind, request.Path("name")) : null;
    }

    // As in Docker, use the cluster's error message if the volume exists in neither place.
    private async Task ForwardAsync(EngineRequest request, bool mayBeMissing = false)
    {
        string name = request.Path("name");
        if (!mayBeMissing && HasClusterVolumes(request) && await engine.IsMissingAsync(GetEnginePath(request), request.Aborted))
        {
            throw EngineApiException.NotFound(Kind, name);
        }

        await engine.ForwardAsync(request, Kind, name);
    }

    private static string GetEnginePath(EngineRequest request) => $"/volumes/{Uri.EscapeDataString(request.Path("name"))}";
}
