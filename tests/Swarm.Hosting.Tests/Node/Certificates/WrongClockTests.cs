// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;

namespace Swarm.Hosting.Tests;

/// <summary>A wrong clock does no lasting harm: when it is right again, the nodes work without a command.</summary>
public sealed class WrongClockTests : IAsyncDisposable
{
    private readonly ManagerKit _kit = new();

    public ValueTask DisposeAsync() => _kit.DisposeAsync();

    [Theory]
    [InlineData(100)]
    [InlineData(-100)]
    public Task OnlyManager_StartedOnceWithAWrongClock_WorksAgain(int days) =>
        _kit.RunAsync(async () =>
        {
            ManagerPlace place = _kit.Place("a");
            foreach (int shift in new[] { 0, days, 0 })
            {
                place.ClockShift = TimeSpan.FromDays(shift);
                SwarmNode node = await _kit.StartAsync(place);
                await _kit.WaitUntilAsync($"it is ready with {shift} days", () => node.Status.IsReady);
                await Task.Delay(TimeSpan.FromSeconds(5), _kit.Time);
                await node.StopAsync();
            }

            Assert.True(place.Identity.Load(null)!.NotBefore <= _kit.Time.GetUtcNow());
        });

    [Fact]
    public Task Cluster_CreatedWithAClockAhead_AcceptsNodesAfterTheCorrection() =>
        _kit.RunAsync(async () =>
        {
            ManagerPlace place = _kit.Place("a");
            place.ClockShift = TimeSpan.FromDays(365);
            await (await _kit.StartAsync(place)).StopAsync();
            place.ClockShift = TimeSpan.Zero;

            SwarmNode manager = await _kit.StartAsync(place);
            await _kit.WaitUntilAsync("the manager is ready", () => manager.Status.IsReady);
            SwarmNode worker = await _kit.JoinAsync(_kit.Place("b"), manager, place, Api.NodeRole.Worker);

            await _kit.WaitUntilAsync("the worker is ready", () => worker.Status.IsReady);
        });

    [Fact]
    public Task OneOfThreeManagers_StartsWithAClockAhead_KeepsItsCertificate_AndReturnsWithTheClock() =>
        _kit.RunAsync(async () =>
        {
            ManagerPlace[] places = [_kit.Place("a"), _kit.Place("b"), _kit.Place("c")];
            SwarmNode[] nodes = await _kit.StartAsync(places);
            await _kit.WaitUntilAsync("all are ready", () => nodes.All(static n => n.Status.IsReady));
            await nodes[2].StopAsync();
            ByteString good = places[2].Identity.Load(null)!.Pair.CertificatePem;

            places[2].ClockShift = TimeSpan.FromDays(100);
            SwarmNode wrong = await _kit.StartAsync(places[2]);
            await Task.Delay(TimeSpan.FromSeconds(20), _kit.Time);
            Assert.Equal(good, places[2].Identity.Load(null)!.Pair.CertificatePem);
            places[2].ClockShift = TimeSpan.Zero;

            await _kit.WaitUntilAsync("it is ready again", () => wrong.Status.IsReady);
        });
}
