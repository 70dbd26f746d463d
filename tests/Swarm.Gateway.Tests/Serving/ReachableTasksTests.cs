// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using System.Net;
using Microsoft.Extensions.Time.Testing;
using Swarm.Gateway.Serving;
using Yarp.ReverseProxy.Configuration;
using Yarp.ReverseProxy.Model;

namespace Swarm.Gateway.Tests.Serving;

/// <summary>In this network, an attempt to reach a lost task gets no response.</summary>
public sealed class ReachableTasksTests
{
    private readonly FakeTimeProvider _time = new();
    private readonly ConcurrentQueue<Task> _lostAttempts = new();

    [Fact]
    public async Task Select_CutOffFromMostTasks_UsesTheOtherOne_UntilTheyAcceptATestConnection()
    {
        bool isCutOff = true;
        var reachable = new ReachableTasks(_time, CreateConnector(address => !isCutOff || address.Port == 9));
        DestinationState[] tasks =
        [
            .. Enumerable
                .Range(1, 9)
                .Select(static port => new DestinationState(
                    $"{port}",
                    new(new DestinationConfig { Address = $"http://192.0.2.1:{port}/" })
                )),
        ];

        reachable.Exclude(tasks[0]);
        Assert.Same(tasks[8], Assert.Single(await reachable.FindAsync(tasks[1..], areBalancers: false)));
        Assert.Same(tasks[8], Assert.Single(await reachable.FindAsync(tasks[1..], areBalancers: false)));
        Assert.Equal(7, _lostAttempts.Count);
        await AdvanceUntilAsync(() => reachable.Select(tasks, areBalancers: false).Count == 1);
        _time.Advance(TimeSpan.FromHours(1));
        Assert.Same(tasks[8], Assert.Single(reachable.Select(tasks, areBalancers: false)));

        isCutOff = false;
        await AdvanceUntilAsync(() => reachable.Select(tasks, areBalancers: false).Count == 9);
    }

    [Fact]
    public async Task Connect_BalancerSelectsLostTasks_TriesAgain_AndEndsTheOtherAttempts()
    {
        Task<Stream> connection = CreateConnector(_ => _lostAttempts.Count == 3)
            .ConnectAsync(new("192.0.2.1", 80), isBalancer: true, default);

        await AdvanceUntilAsync(() => connection.IsCompleted);

        Assert.Same(Stream.Null, await connection);
        Assert.Equal(3, _lostAttempts.Count(static attempt => attempt.IsCanceled));
    }

    private TaskConnector CreateConnector(Func<DnsEndPoint, bool> isReachable) => new(_time, async (address, cancellationToken) =>
        {
            if (!isReachable(address))
            {
                Task lost = new TaskCompletionSource().Task.WaitAsync(cancellationToken);
                _lostAttempts.Enqueue(lost);
                await lost;
            }

            return Stream.Null;
        });

    private Task AdvanceUntilAsync(Func<bool> condition) => Eventually.TrueAsync("the attempts have ended", () =>
        {
            _time.Advance(TaskConnector.Timeout);
            return Task.FromResult(condition());
        });
}
