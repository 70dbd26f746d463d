// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;

namespace Swarm.Manager.Tests.Orchestration.Allocation;

public sealed class NumberPoolTests
{
    private static readonly DateTimeOffset Start = new(2026, 1, 1, 0, 0, 0, TimeSpan.Zero);

    private readonly NumberPool _pool = new(8, 10u, 14u);

    [Fact]
    public void Next_ReleasedNumber_IsGivenAfterAllOthers()
    {
        Assert.Equal((10, 11), (Take("a"), Take("b")));
        Assert.True(_pool.Release(10u, Owner("a")));

        Assert.Equal((12, 13, 14, 10), (Take("c"), Take("d"), Take("e"), Take("f")));
        Assert.Null(_pool.Next());
        Assert.Equal(UInt128.Zero, _pool.Free);
    }

    [Fact]
    public void Claim_OfANewTerm_ContinuesAfterTheNewestObject()
    {
        _pool.Claim(13u, Owner("new"), Start.AddMinutes(2));
        _pool.Claim(10u, Owner("old"), Start);
        Assert.Equal(14, Take("a"));

        var next = new NumberPool(8, 10u, 14u);
        next.Remember(12u, Start.AddMinutes(1)); // This task has terminated.
        next.Claim(10u, Owner("old"), Start);
        Assert.Equal(13, (int?)next.Next());
    }

    [Fact]
    public void Claim_NumberOfAnotherObject_IsRejectedUntilItsOwnerReleasesIt()
    {
        Assert.True(_pool.Claim(11u, Owner("a"), null));
        Assert.False(_pool.Claim(11u, Owner("b"), null));
        Assert.True(_pool.IsOwner(11u, Owner("a")));
        Assert.Equal(UInt128.One, _pool.Used);

        Assert.False(_pool.Release(11u, Owner("a")));

        Assert.True(_pool.IsOwner(11u, Owner("b")));
        Assert.Equal(UInt128.One, _pool.Used);
        Assert.True(_pool.Release(11u, Owner("b")));
        Assert.False(_pool.Release(11u, Owner("b")));
        Assert.Equal(UInt128.Zero, _pool.Used);
    }

    [Fact]
    public void Block_Number_IsNeitherGivenNorCounted()
    {
        _pool.Block(10u);
        _pool.Block(200u);

        Assert.Equal(4, (int)_pool.Total);
        Assert.Equal(11, Take("a"));
        Assert.True(_pool.IsBlocked(200u));
    }

    [Fact]
    public void Choices_SeveralNumbersOfOneDecision_AreDifferentAndThenFreeAgain()
    {
        var choices = new ChosenNumbers();
        choices.Add(_pool, 11u);

        Assert.Equal((10, 12), ((int)choices.Next(_pool)!.Value, (int)choices.Next(_pool)!.Value));
        choices.Clear();

        Assert.Equal(10, (int?)_pool.Next());
    }

    private static NumberOwner Owner(string id) => new(ObjectKind.Task, id);

    private int Take(string owner)
    {
        UInt128 number = _pool.Next()!.Value;
        Assert.True(_pool.Claim(number, Owner(owner), null));
        return (int)number;
    }
}
