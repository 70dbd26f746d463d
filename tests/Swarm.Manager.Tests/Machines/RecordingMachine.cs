// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Store;

namespace Swarm.Manager.Tests.Reactors;

/// <summary>A state machine that only records its inputs.</summary>
internal sealed class RecordingMachine : ILeaderMachine
{
    public IReadOnlyCollection<ObjectKind> Kinds => [ObjectKind.Task];

    public DateTimeOffset? NextTimer => null;

    public MachineOutputs Outputs { get; } = new();

    public int Resets { get; private set; }

    public int Terms { get; private set; }

    public IStoreReader View { get; private set; } = StoreView.Empty;

    public List<StoreChange> Changes { get; } = [];

    public void StartLeading(IStoreReader view, DateTimeOffset now)
    {
        Terms++;
        View = view;
    }

    public void StopLeading() { }

    public void OnReset(IStoreReader view, DateTimeOffset now)
    {
        Resets++;
        View = view;
    }

    public void OnChanges(IStoreReader view, IEnumerable<StoreChange> changes, DateTimeOffset now)
    {
        View = view;
        Changes.AddRange(changes);
    }

    public void OnTimer(DateTimeOffset now) { }
}
