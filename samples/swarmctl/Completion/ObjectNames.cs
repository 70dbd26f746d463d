// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Client;
using Swarm.Compose;
using Swarm.Core;
using Swarm.Jobs;

namespace Swarm.Samples.Swarmctl;

/// <summary>Fetches object names for shell completion.</summary>
internal static class ObjectNames
{
    /// <summary>The kind that matches only running tasks. The "task" kind also includes finished ones.</summary>
    public const string RunningTask = "running task";

    /// <summary>Fetches the names of all objects of the given kind.</summary>
    /// <param name="kind">The kind as it appears in help placeholders, such as "service" or "node".</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>The names, or an empty sequence if the kind is unknown.</returns>
    /// <exception cref="SwarmException">The call failed.</exception>
    public static async Task<IEnumerable<CompletionWord>> ReadAsync(SwarmClient client, string kind, CancellationToken cancellationToken) =>
        kind switch
        {
            "service" => Of(await client.Services.ListAsync(cancellationToken: cancellationToken)),
            "network" => Of(await client.Networks.ListAsync(cancellationToken: cancellationToken)),
            "volume" => Of(await client.Volumes.ListAsync(cancellationToken: cancellationToken)),
            "local-volume" => (await client.Volumes.ListLocalAsync(cancellationToken))
                .DistinctBy(static v => v.Name)
                .Select(static v => new CompletionWord(v.Name, v.Node)),
            "snapshot" => (await client.Snapshots.ListAsync(cancellationToken: cancellationToken)).Select(static s => new CompletionWord(
                s.Id,
                UntrustedText.Sanitize($"{s.Name} {s.Volume}{s.SandboxId}".Trim())
            )),
            "secret" => Of(await client.Secrets.ListAsync(cancellationToken: cancellationToken)),
            "config" => Of(await client.Configs.ListAsync(cancellationToken: cancellationToken)),
            "cluster" => Of(await client.Clusters.ListAsync(cancellationToken: cancellationToken)),
            "node" => (await client.Nodes.ListAsync(cancellationToken: cancellationToken)).Select(static n => new CompletionWord(
                Names.NodeName(n) is { Length: > 0 } name ? name : n.Id,
                n.Id
            )),
            "task" => OfTasks(await client.Tasks.ListAsync(cancellationToken: cancellationToken)),
            RunningTask => OfTasks(
                (await client.Tasks.ListAsync(cancellationToken: cancellationToken)).Where(static t =>
                    t.ObservedState() == TaskState.Running
                )
            ),
            "stack" => (await client.ListStacksAsync(cancellationToken)).Select(static s => new CompletionWord(
                s.Name,
                $"{s.Services} services"
            )),
            "client" => (await client.Clients.ListAsync(cancellationToken)).Select(static c => new CompletionWord(c.Name, c.Id)),
            "work" => (await client.Work.ListAsync(cancellationToken)).Select(static w => new CompletionWord(w.Id, "")),
            "image" => (await client.Images.ListAsync(cancellationToken: cancellationToken).ToArrayAsync(cancellationToken))
                .SelectMany(static r => r.Images)
                .SelectMany(static i => i.Names)
                .Distinct()
                .Select(static n => new CompletionWord(n, "")),
            _ => [],
        };

    private static IEnumerable<CompletionWord> OfTasks(IEnumerable<ClusterTask> tasks) =>
        tasks.Select(static t => new CompletionWord(t.Id, ObjectNaming.GetName(t)));

    private static IEnumerable<CompletionWord> Of(IEnumerable<IStoreObject> objects) =>
        objects.Select(static o => new CompletionWord(o.Name, o.Id));
}
