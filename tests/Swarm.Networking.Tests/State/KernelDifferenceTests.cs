// SPDX-License-Identifier: Apache-2.0
using CsCheck;
using Swarm.Networking.State;

namespace Swarm.Networking.Tests.State;

/// <summary>Uses random pairs of states to test that the changes can be applied in order and produce the second state.</summary>
public sealed class KernelDifferenceTests
{
    [Fact]
    public void Between_AnyTwoStates_LeadsFromOneToTheOther() =>
        Gen.Select(Model.States, Model.States)
            .Seeded()
            .Sample(
                static (present, desired) =>
                {
                    var kernel = new Model();
                    kernel.Put(present);
                    kernel.Apply(KernelDifference.Between(present, desired));
                    Assert.Equal(desired.ToHashSet(), kernel.Entries.ToHashSet());
                }
            );

    [Fact]
    public void Between_TheSameInAnotherOrder_IsNothing() =>
        Model.States.Seeded().Sample(static state => KernelDifference.Between(state, [.. state.Reverse()]).Count == 0);

    [Fact]
    public void Between_TouchesOnlyWhatIsDifferent() =>
        Gen.Select(Model.States, Model.States)
            .Seeded()
            .Sample(
                static (present, desired) =>
                {
                    HashSet<KernelEntry> same = [.. present];
                    same.IntersectWith(desired);
                    Assert.DoesNotContain(KernelDifference.Between(present, desired), change => same.Contains(change.Entry));
                }
            );
}
