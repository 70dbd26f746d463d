// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api.Ext;
using static Swarm.Agent.Tests.DataNode;

namespace Swarm.Agent.Tests;

/// <summary>The leader ends a request after five silent minutes, so a node that is working must say so, and one that is stuck must not.</summary>
public sealed class DataProgressTests
{
    private static readonly TimeSpan StallLimit = TimeSpan.FromMinutes(5);

    private readonly DataNode _node = new();
    private readonly FileSet _volume;
    private readonly Layer _layer;

    public DataProgressTests()
    {
        _volume = _node.CreateVolume("rows", 3_000_000);
        _layer = _node.Ask(Capture(_volume, "a")).Layer;
        _layer.Key = ByteString.Empty;
    }

    [Theory]
    [InlineData("restore")]
    [InlineData("export")]
    [InlineData("send the end")]
    [InlineData("receive the end")]
    [InlineData("receive again")]
    public void Hashing_OnASlowDisk_IsReported(string work)
    {
        byte[] stored = _node.Read(_layer);
        Layer copy = _layer.Clone();
        copy.Id = "b";
        _node.Write(copy, stored[..^100], isComplete: false);
        _node.SlowDown(TimeSpan.FromMinutes(1));

        Task<TimeSpan> silence = work switch
        {
            "restore" => _node.BeginTimed(Restore(new FileSet { Volume = "new" }, [_layer])),
            "export" => _node.BeginTimed(new() { Read = new() { Layer = WithKey(_layer) } }),
            "send the end" => _node.BeginTimed(
                new()
                {
                    Read = new() { Layer = _layer, Offset = stored.Length - 100 },
                }
            ),
            "receive the end" => _node.BeginTimed(new() { Write = new() { Layer = copy } }, stored),
            _ => _node.BeginTimed(new() { Write = new() { Layer = _layer } }, stored),
        };

        Assert.InRange(Finish(silence), TimeSpan.FromSeconds(1), StallLimit);
    }

    [Fact]
    public void SlowEngine_AndWaitingBehindIt_AreReported()
    {
        _node.Engine.Latency = 2 * StallLimit;
        Task<TimeSpan>[] requests =
        [
            _node.BeginTimed(Capture(_volume, "b")),
            _node.BeginTimed(Capture(_volume, "c")),
            _node.BeginTimed(new() { Measure = _volume }),
        ];

        Assert.All(requests, silence => Assert.InRange(Finish(silence), TimeSpan.FromSeconds(1), StallLimit));
    }

    [Fact]
    public void StuckDisk_AndWaitingBehindIt_AreSilent()
    {
        _node.SlowDown(2 * StallLimit);
        Task<TimeSpan> restore = _node.BeginTimed(Restore(new FileSet { Volume = "new" }, [_layer]));
        _node.RunFor(1);
        _node.Disk.OnRead = null;
        Task<TimeSpan> waiting = _node.BeginTimed(Capture(new FileSet { Volume = "new" }, "b"));

        Assert.All([restore, waiting], silence => Assert.InRange(Finish(silence), StallLimit, 3 * StallLimit));
    }

    private TimeSpan Finish(Task<TimeSpan> request)
    {
        for (int minutes = 0; minutes < 120 && !request.IsCompleted; minutes++)
        {
            _node.RunFor(60);
        }

        return _node.Await(request);
    }
}
