// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Security.Cryptography;
using Google.Protobuf;
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Store;

namespace Load.LargeSnapshot;

/// <summary>Builds the task history of a large cluster: many services whose completed tasks have a spec, a network and a status.</summary>
internal static class History
{
    private const int Slots = 200;
    private const int TasksPerService = 20 * Slots;

    /// <summary>Creates services and tasks until their snapshot size reaches at least the given number of bytes.</summary>
    /// <returns>The number of tasks created.</returns>
    public static async Task<long> CreateAsync(StoreWriter writer, long bytes)
    {
        // A negative limit keeps all completed tasks.
        await writer.SubmitAsync("large.limit", static tx =>
        {
            Cluster cluster = tx.All<Cluster>().Single();
            tx.Update(cluster.WithSpec(cluster.Spec.WithOrchestration(new OrchestrationConfig { TaskHistoryRetentionLimit = -1 })));
        });
        long count = 0;
        for (long written = 0; written < bytes; count += TasksPerService)
        {
            (Service service, Network network) = await CreateServiceAsync(writer, count);
            await Task.WhenAll(
                Enumerable
                    .Range(1, (TasksPerService / Slots) - 1)
                    .Select(i => writer.SubmitAsync("large.tasks", tx => CreateTasks(tx, service, network, count + (i * Slots))))
            );
            written += TasksPerService * (long)Create(service, network, "0123456789012345678901234", count).CalculateSize();
        }

        return count;
    }

    /// <summary>Gets a digest of all tasks.</summary>
    public static string GetDigest(StoreView state)
    {
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        byte[] buffer = new byte[64 * 1024];
        foreach (ClusterTask task in state.All<ClusterTask>())
        {
            Span<byte> bytes = buffer.AsSpan(0, task.CalculateSize());
            task.WriteTo(bytes);
            hash.AppendData(bytes);
        }

        return Convert.ToHexStringLower(hash.GetHashAndReset());
    }

    private static Task<(Service Service, Network Network)> CreateServiceAsync(StoreWriter writer, long first) =>
        writer.SubmitAsync<(Service, Network)>("large.service", tx =>
        {
            var container = new ContainerSpec { Image = "example.com/large:1" };
            container.Env.AddRange(Enumerable.Range(0, 30).Select(static i => $"SETTING_{i}={new string('x', 40)}"));
            var service = new Service
            {
                Id = tx.Ids.NewId(),
                Spec = new ServiceSpec
                {
                    Annotations = new Annotations { Name = $"large-{first}" },
                    Task = new TaskSpec
                    {
                        Container = container,
                        Restart = new RestartPolicy { Condition = RestartPolicy.Types.RestartCondition.None },
                    },
                    Replicated = new ReplicatedService { Replicas = Slots },
                },
                SpecVersion = new ObjectVersion { Index = 1 },
            };
            tx.Create(service);
            var network = new Network
            {
                Id = tx.Ids.NewId(),
                Spec = new NetworkSpec { Annotations = new Annotations { Name = $"large-{first}" } },
            };
            tx.Create(network);

            // Each slot starts out with a completed task, so the orchestrator creates none.
            CreateTasks(tx, service, network, first);
            return state => (state.Get<Service>(service.Id)!, state.Get<Network>(network.Id)!);
        });

    /// <summary>Creates a task for each slot.</summary>
    private static void CreateTasks(IStoreTransaction tx, Service service, Network network, long first)
    {
        for (int i = 0; i < Slots; i++)
        {
            tx.Create(Create(service, network, tx.Ids.NewId(), first + i));
        }
    }

    private static ClusterTask Create(Service service, Network network, string id, long number) =>
        new()
        {
            Id = id,
            ServiceId = service.Id,
            Slot = 1 + ((ulong)number % Slots),
            NodeId = "a-node-that-does-not-exist",
            Spec = service.Spec.Task,
            SpecVersion = service.SpecVersion,
            ServiceAnnotations = service.Spec.Annotations,
            DesiredState = TaskState.Shutdown,
            Status = new ClusterTaskStatus
            {
                State = TaskState.Complete,
                Timestamp = new Timestamp { Seconds = 1_700_000_000 + number },
                Message = "finished",
                Container = new ContainerStatus { ContainerId = $"{number:x64}", Pid = (int)(number & 0xffff) },
            },
            Networks =
            {
                new NetworkAttachment { Network = network, Addresses = { $"{new IPAddress(0x0a + (number << 8))}/8" } },
            },
        };
}
