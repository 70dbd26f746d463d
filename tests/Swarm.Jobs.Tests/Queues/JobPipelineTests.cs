// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Microsoft.Extensions.DependencyInjection;
using Swarm.Api.Ext;
using Swarm.Core;

namespace Swarm.Jobs.Tests;

/// <summary>Tests a custom outbox built on <see cref="JobPipeline"/>.</summary>
public sealed class JobPipelineTests : IDisposable
{
    private readonly ClaimWorld _world = new();

    public void Dispose() => _world.Dispose();

    [Fact]
    public void Outbox_StoresOneJobAtATime_AndRelayingTwiceRunsEachOnce()
    {
        List<byte[]> rows = [];
        int calls = 0;
        Mail[] mails = [new("a"), new("b")];
        _world.Start(hosts: 1).Call(0, c => GetPipeline(c).CreateOutboxClient(StoreAsync).EnqueueManyAsync(mails));
        _world.RunFor(5);
        Assert.Empty(_world.Mails);

        foreach (byte[] row in rows.Concat(rows))
        {
            _world.Call(0, c => GetPipeline(c).RelayAsync(row));
            _world.RunFor(5);
        }

        Assert.Equal(["a", "b"], _world.Mails.Select(static run => run.To));

        async Task StoreAsync(string queue, byte[] payload, CancellationToken cancellationToken)
        {
            Assert.Equal("mail", queue);
            Assert.Equal(rows.Count, calls++);
            await Task.Delay(TimeSpan.FromMilliseconds(10), _world.Leader.Host.Time, cancellationToken);
            rows.Add(payload);
        }
    }

    [Fact]
    public void Relay_PayloadIsCorruptOrAnotherCommand_IsRejected()
    {
        byte[][] payloads =
        [
            [0xff],
            new ClaimCommand { Work = "job/mail", Pause = new() }.ToByteArray(),
        ];
        _world.Start(hosts: 1);

        foreach (byte[] payload in payloads)
        {
            Assert.Equal(SwarmErrorCode.InvalidArgument, _world.Fails(0, c => GetPipeline(c).RelayAsync(payload)).Code);
        }
    }

    private static JobPipeline GetPipeline(Caller caller) => caller.Services.GetRequiredService<JobPipeline>();
}
