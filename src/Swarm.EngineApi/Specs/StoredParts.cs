// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Google.Protobuf.Collections;
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.EngineApi.Json;

namespace Swarm.EngineApi.Services.Specs;

/// <summary>Keeps the parts of a stored spec that a client did not change, or cannot see.</summary>
/// <remarks>
/// Two different messages can have the same form in the Engine API. For example, Docker stores a duration of 0 where this project stores
/// none. A task is replaced if its spec is different. So a part without a visible change must stay exactly as it is stored.
/// </remarks>
internal static class StoredParts
{
    /// <summary>Adds the stored parts to the spec of an update.</summary>
    /// <param name="sent">The converted spec from the client. This method changes it.</param>
    /// <param name="stored">The current spec.</param>
    /// <returns>The spec with the stored parts. It shares no messages with <paramref name="stored"/>.</returns>
    public static ServiceSpec Keep(ServiceSpec sent, ServiceSpec stored)
    {
        sent.Annotations.Indices.Add(stored.Annotations?.Indices.Clone() ?? []);
        sent.Task = stored.Task is { } task ? Keep(sent.Task, task) : sent.Task;
        sent.Update = Keep(sent.Update, stored.Update);
        sent.Rollback = Keep(sent.Rollback, stored.Rollback);
        sent.Endpoint = Choose(sent.Endpoint, stored.Endpoint, EndpointMapping.ToDocker);
#pragma warning disable CS0612 // Old clients still send networks here.
        KeepAddresses(sent.Networks, stored.Networks);
#pragma warning restore CS0612
        return sent;
    }

    /// <summary>Gets whether two messages have the same form in the Engine API.</summary>
    public static bool AreEqual<T>(T left, T right) => EngineJson.Write(left).Span.SequenceEqual(EngineJson.Write(right).Span);

    private static TaskSpec Keep(TaskSpec sent, TaskSpec stored)
    {
        if (AreEqual(TaskSpecMapping.ToDockerTemplate(sent), TaskSpecMapping.ToDockerTemplate(stored)))
        {
            return stored.Clone();
        }

        if (sent.Container is { } container && stored.Container?.PullOptions is { } pull)
        {
            container.PullOptions = pull.Clone();
        }

        if (stored.Resources is { } resources && (resources.SwapBytes is not null || resources.MemorySwappiness is not null))
        {
            sent.Resources ??= new ResourceRequirements();
            sent.Resources.SwapBytes = resources.SwapBytes;
            sent.Resources.MemorySwappiness = resources.MemorySwappiness;
        }

        sent.ResourceReferences.Add(stored.ResourceReferences.Clone());
        KeepAddresses(sent.Networks, stored.Networks);
        return sent;
    }

    private static UpdateConfig? Keep(UpdateConfig? sent, UpdateConfig? stored)
    {
        UpdateConfig? chosen = Choose(sent, stored, PolicyMapping.ToDocker);

        // Without a time, tasks are monitored for five seconds. With a time of 0, they are not monitored. Clients see no difference.
        if (chosen is { Monitor: null } && stored?.Monitor is { Seconds: 0, Nanos: 0 })
        {
            chosen.Monitor = new Duration();
        }

        return chosen;
    }

    private static TStored? Choose<TStored, TDocker>(TStored? sent, TStored? stored, Func<TStored, TDocker> toDocker)
        where TStored : class, IDeepCloneable<TStored> =>
        sent is not null && stored is not null && AreEqual(toDocker(sent), toDocker(stored)) ? stored.Clone() : sent;

    // The Engine API does not have the requested addresses.
    private static void KeepAddresses(RepeatedField<NetworkAttachmentConfig> sent, RepeatedField<NetworkAttachmentConfig> stored)
    {
        if (AreEqual(EndpointMapping.ToDocker(sent), EndpointMapping.ToDocker(stored)))
        {
            sent.Clear();
            sent.Add(stored.Clone());
            return;
        }

        foreach (NetworkAttachmentConfig network in sent)
        {
            network.Addresses.Add(stored.FirstOrDefault(n => n.Target == network.Target)?.Addresses ?? []);
        }
    }
}
