// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Swarm.Raft;
using Swarm.Raft.Hosting;

namespace Peers;

/// <summary>A <see cref="RaftGroup"/> member with default options.</summary>
internal sealed class SwarmRaftHost(string directory, int index, string[] addresses) : RaftHost
{
    protected override bool IsLeader => Group.IsLeader;

    private RaftGroup Group => field ??= Services.GetRequiredService<RaftGroup>();

    protected override void Configure(HostApplicationBuilder builder) =>
        builder
            .Services.AddSingleton(Table)
            .AddRaftGroup("benchmark", options =>
            {
                options.Id = (ulong)index + 1;
                options.Directory = directory;
                options.Members = addresses.Index().ToDictionary(static a => (ulong)a.Index + 1, static a => a.Item);
            })
            .AddStateMachine<Machine>();

    protected override ValueTask WriteAsync(byte[] command) => new(Group.ProposeAsync(command));

    protected override ValueTask ReadAsync(long key) => new(Group.ReadAsync((Machine _) => Table.Contains(key)));

    private sealed class Machine(KeyValueTable table) : RaftStateMachine
    {
        protected override byte[] Apply(ReadOnlySpan<byte> command)
        {
            table.Put(command.ToArray());
            return [];
        }

        protected override void WriteSnapshot(Stream output) => table.Save(output);

        protected override void ReadSnapshot(Stream input) => table.Restore(input);
    }
}
