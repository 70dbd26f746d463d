// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;

namespace Swarm.Manager.Tests.Orchestration.Allocation;

public sealed class WaitingListTests
{
    private readonly WaitingList _waiting = new();

    [Fact]
    public void Signal_ObjectsOfTheKey_AreTriedOnceAndInOrder()
    {
        Wait("a", "network");
        Wait("b", "port");
        Wait("c", "network");
        Assert.Empty(TryAll(static _ => true));

        _waiting.Signal("network");

        // Each object goes back to waiting, which must not trigger another attempt.
        Assert.Equal(["a", "c"], TryAll(static _ => true));
        Assert.Equal(3, _waiting.Count);
    }

    [Fact]
    public void Signal_ThatCannotHelp_TriesNothingUntilTheNextSignal()
    {
        Wait("a", "network");
        _waiting.Signal("network");
        Assert.Empty(TryAll(static _ => false));
        Assert.Empty(TryAll(static _ => true));

        _waiting.SignalAll();

        Assert.Equal(["a"], TryAll(static _ => true));
    }

    [Fact]
    public void Set_SameReason_IsNoChange()
    {
        Assert.True(Wait("a", "network"));
        Assert.False(Wait("a", "network"));
        Assert.True(Wait("a", "port"));
        _waiting.Signal("network");
        Assert.Empty(TryAll(static _ => true));

        Assert.True(_waiting.Set(Owner("a"), null));
        Assert.False(_waiting.Set(Owner("a"), null));
        Assert.Null(_waiting.Find(Owner("a")));
        Assert.Equal(0, _waiting.Count);
    }

    private static NumberOwner Owner(string id) => new(ObjectKind.Task, id);

    private bool Wait(string id, string key) => _waiting.Set(Owner(id), new Shortage(key, "no " + key));

    private List<string> TryAll(Func<string, bool> canHelp)
    {
        var tried = new List<string>();
        while (_waiting.TryGetNext(canHelp, out NumberOwner next))
        {
            tried.Add(next.Id);
            _waiting.Set(next, _waiting.Find(next));
        }

        return tried;
    }
}
