// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Google.Protobuf.Collections;
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Core.Internal;
using Swarm.EngineApi.Json;

namespace Swarm.EngineApi.Services.Specs;

/// <summary>Preserves the parts of a stored spec that a client didn't change or can't see.</summary>
/// <remarks>
/// Different stored messages can look identical in the Engine API. For example, Docker stores a zero duration where this project leaves it
/// unset. Because any spec difference causes tasks to be replaced, parts with no visible change must stay exactly as stored.
/// </remarks>
internal static class StoredSpecMerger
{
    /// <summary>Merges the stored parts into an updated spec.</summary>
    /// <param name="sent">The client's converted spec, which is modified in place.</param>
    /// <param name="stored">The current spec.</param>
    /// <returns>The merged spec, which shares no message instances with <paramref name="stored"/>.</returns>
    public static ServiceSpec Merge(ServiceSpec sent, ServiceSpec stored)
    {
        sent.Annotations.Indices.Add(stored.Annotations?.Indices.Clone() ?? []);
        sent.Task = stored.Task is { } task ? Merge(sent.Task, task) : sent.Task;
        sent.Update = Merge(sent.Update, stored.Update);
        sent.Rollback = Merge(sent.Rollback, stored.Rollback);
        sent.Endpoint = Choose(sent.Endpoint, stored.Endpoint, EndpointMapping.ToDocker);
#pragma warning disable CS0612 // Old clients still send networks here.
        KeepAddresses(sent.Networks, stored.Networks);
#pragma warning restore CS0612
        return sent;
    }

    /// <summary>Determines whether two messages serialize to the same Engine API JSON.</summary>
    public static bool AreEqual<T>(T left, T right) => EngineJson.Write(left).Span.SequenceEqual(EngineJson.Write(right).Span);

    private static TaskSpec Merge(TaskSpec sent, TaskSpec stored)
    {
        // The client can't see or remove an invalid DNS server, and the managers would reject every update that keeps it.
        bool isValid = stored.Container?.DnsConfig?.Nameservers.All(static s => s.Length == 0 || AddressText.IsPlain(s)) != false;
        if (isValid && AreEqual(TaskSpecMapping.ToDockerTemplate(sent), TaskSpecMapping.ToDockerTemplate(stored)))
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

    private static UpdateConfig? Merge(UpdateConfig? sent, UpdateConfig? stored)
    {
        UpdateConfig? chosen = Choose(sent, stored, PolicyMapping.ToDocker);

        // An unset monitor period means five seconds, while zero disables monitoring. Clients can't tell the two apart.
        if (chosen is { Monitor: null } && stored?.Monitor is { Seconds: 0, Nanos: 0 })
        {
            chosen.Monitor = new Duration();
        }

        return chosen;
    }

    private static TStored? Choose<TStored, TDocker>(TStored? sent, TStored? stored, Func<TStored, TDocker> toDocker)
        where TStored : class, IDeepCloneable<TStored> =>
        sent is not null && stored is not null && AreEqual(toDocker(sent), toDocker(stored)) ? stored.Clone() : sent;

    // The Engine API doesn't expose requested addresses.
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
