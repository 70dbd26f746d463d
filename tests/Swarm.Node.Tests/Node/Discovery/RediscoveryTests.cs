// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Hosting.Tests;

/// <summary>Tests that a node repeats discovery after its manager moves.</summary>
public sealed class RediscoveryTests : IDisposable
{
    private const string OldAddress = "10.9.9.8:4242";
    private const string NewAddress = "10.0.0.1:4242";

    private readonly NodeWorld _world = new();

    public void Dispose() => _world.Dispose();

    [Fact]
    public void Worker_ThatLostAllManagersItKnows_FindsTheNewAddressByDiscovery() =>
        _world.Run(async () =>
        {
            SimulatedMachine machine = await JoinWithWorkerAsync();
            var discovery = new ChangingDiscovery(OldAddress);
            machine.Discovery = discovery;
            SwarmNode worker = await _world.StartAsync(machine);
            await _world.WaitUntilAsync(() => worker.Status.SessionProblem.Length > 0);
            Assert.DoesNotContain(NewAddress, machine.Directory.Identity.LoadManagers());

            discovery.Address = NewAddress;
            await _world.WaitUntilAsync(() => worker.Status.SessionManager == NewAddress);

            Assert.Contains(NewAddress, machine.Directory.Identity.LoadManagers());
            Assert.Contains("discovered others: " + NewAddress, _world.History, StringComparison.Ordinal);
        });

    [Fact]
    public void Worker_WhoseDiscoveryHasAnUnexpectedError_LogsItAndTriesAgain() =>
        _world.Run(async () =>
        {
            SimulatedMachine machine = await JoinWithWorkerAsync();
            machine.Discovery = new UnreliableDiscovery();

            SwarmNode worker = await _world.StartAsync(machine);
            await _world.WaitUntilAsync(() => worker.Status.SessionManager == NewAddress);

            Assert.Contains("the directory is closed", _world.History, StringComparison.Ordinal);
        });

    // Returns the machine of a stopped worker that knows only stale manager addresses.
    private async Task<SimulatedMachine> JoinWithWorkerAsync()
    {
        SwarmNode manager = await _world.StartAsync(_world.AddMachine("a"));
        SimulatedMachine machine = _world.AddMachine("b");
        SwarmNode worker = await _world.StartAsync(machine, NodeWorld.WorkerOf(manager));
        await worker.DisposeAsync();
        machine.Directory.Identity.SaveManagers([OldAddress, "10.9.9.9:4242"]);
        return machine;
    }

    // Simulates a third-party client that throws its own exception types.
    private sealed class UnreliableDiscovery : IManagerDiscovery
    {
        private int _calls;

        public ValueTask<IReadOnlyList<string>> GetManagersAsync(CancellationToken cancellationToken = default) =>
            ++_calls switch
            {
                1 => new([OldAddress]),
                2 => throw new InvalidOperationException("the directory is closed"),
                _ => new([NewAddress]),
            };
    }

    private sealed class ChangingDiscovery(string address) : IManagerDiscovery
    {
        public string Address { get; set; } = address;

        public ValueTask<IReadOnlyList<string>> GetManagersAsync(CancellationToken cancellationToken = default) => new([Address]);
    }
}
