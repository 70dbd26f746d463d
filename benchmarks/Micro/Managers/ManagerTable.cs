// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Rpc;
using Swarm.Store;

namespace Micro.Managers;

/// <summary>
/// Measures writes on full managers from request to response, at which point the change is durable on a majority. Each caller updates a 1
/// kB object in the leader's process and waits for the commit. The "control" row uses the control API instead.
/// </summary>
/// <remarks>Arguments: [SECONDS] [ROW[:CALLERS]...]. ROW is three, control, bulk or one. SWARM_BENCH_DIR selects the disk.</remarks>
internal static class ManagerTable
{
    public static async Task RunAsync(string[] args)
    {
        const int ObjectBytes = 1000;
        const int BulkObjects = 1000;
        TimeSpan time = TimeSpan.FromSeconds(args.Length > 0 ? double.Parse(args[0], CultureInfo.InvariantCulture) : 5);
        Dictionary<string, int[]> rows = (args.Length > 1 ? args[1..] : ["three", "control", "bulk", "one"])
            .Select(r => r.Split(':'))
            .ToDictionary(r => r[0], r => r[1..].Select(c => int.Parse(c, CultureInfo.InvariantCulture)).ToArray());
        string directory = Path.Combine(BenchmarkDisk.Root, $"swarm-bench-{Environment.ProcessId}");
        Load.PrintHead();
        if (rows.Keys.Any(r => r != "one"))
        {
            await using ManagerCluster group = await ManagerCluster.StartAsync(directory, 3);
            if (rows.TryGetValue("three", out int[]? callers))
            {
                await UpdatesAsync(group, "3 managers, store update", callers.Length > 0 ? callers : [1, 16, 128]);
            }

            if (rows.TryGetValue("control", out callers))
            {
                await ControlUpdatesAsync(group, "3 managers, control API", callers.Length > 0 ? callers : [1, 16, 128]);
            }

            if (rows.ContainsKey("bulk"))
            {
                await BulkAsync(group, "3 managers, objects created in bulk");
            }
        }

        if (rows.TryGetValue("one", out int[]? alone))
        {
            await using ManagerCluster group = await ManagerCluster.StartAsync(directory, 1);
            long empty = group.BytesOnDisk;
            await UpdatesAsync(group, "1 manager, store update", alone.Length > 0 ? alone : [1, 128]);
            Console.WriteLine($"\nState directory of a new manager with the default settings: {empty / 1024:N0} KiB.");
        }

        async Task UpdatesAsync(ManagerCluster group, string what, int[] callers)
        {
            StoreWriter leader = group.Leader;
            string[] ids = await ObjectsAsync(group, Math.Max(callers.Max(), Load.WarmUpCallers), ObjectBytes);
            ByteString[] data = [Data(ObjectBytes, 1), Data(ObjectBytes, 2)];
            int next = 0;
            Task Update(int caller) => leader.SubmitAsync("bench.update", tx =>
                {
                    Config o = tx.Get<Config>(ids[caller])!;
                    tx.Update(o.WithSpec(o.Spec.WithData(data[++next & 1])));
                });

            await Load.WarmUpAsync(Update);
            foreach (int count in callers)
            {
                await Load.MeasureAsync(what, count, time, 1, Update);
            }
        }

        // The kilobyte goes in a label, because the control API can update a config's labels but not its data.
        async Task ControlUpdatesAsync(ManagerCluster group, string what, int[] callers)
        {
            await using IRpcConnection connection = new GrpcTransport()
                .CreateConnector(RpcTrust.Unverified)
                .Connect(RpcAddress.FromSocketPath(group.ControlSocket), SwarmRoleNames.Manager);
            var control = new Control.ControlClient(connection.Invoker);
            string[] ids = await ObjectsAsync(group, Math.Max(callers.Max(), Load.WarmUpCallers), 0);
            Config[] objects = [.. ids.Select(id => group.Leader.Committed.Get<Config>(id)!)];
            string[] labels = [new('a', ObjectBytes), new('b', ObjectBytes)];
            async Task Update(int caller)
            {
                Config o = objects[caller];
                ConfigSpec spec = o.Spec.Clone();
                spec.Annotations.Labels["label"] = labels[o.Meta.Version.Index & 1];
                var request = new UpdateConfigRequest
                {
                    ConfigId = o.Id,
                    ConfigVersion = o.Meta.Version,
                    Spec = spec,
                };
                objects[caller] = (await control.UpdateConfigAsync(request)).Config;
            }

            await Load.WarmUpAsync(Update);
            foreach (int count in callers)
            {
                await Load.MeasureAsync(what, count, time, 1, Update);
            }
        }

        async Task BulkAsync(ManagerCluster group, string what)
        {
            int made = 0;
            Task Create(int caller) => group.Leader.SubmitAsync("bench.bulk", tx =>
                {
                    for (int i = 0; i < BulkObjects; i++)
                    {
                        string id = tx.Ids.NewId();
                        tx.Create(
                            new Config
                            {
                                Id = id,
                                Spec = new ConfigSpec { Annotations = new Annotations { Name = $"bulk-{++made}" } },
                            }
                        );
                    }
                });

            await Load.WarmUpAsync(Create);
            await Load.MeasureAsync(what, 8, time, BulkObjects, Create);
        }

        static async Task<string[]> ObjectsAsync(ManagerCluster group, int count, int bytes)
        {
            ByteString data = Data(bytes, 0);
            var ids = new string[count];
            for (int i = 0; i < count; i++)
            {
                ids[i] = await group.CreateAsync($"{bytes}-{i}", data);
            }

            await group.WaitForAllAsync(ids[^1]);
            return ids;
        }

        static ByteString Data(int bytes, int seed)
        {
            byte[] data = new byte[bytes];
            new Random(seed).NextBytes(data);
            return ByteString.CopyFrom(data);
        }
    }
}
