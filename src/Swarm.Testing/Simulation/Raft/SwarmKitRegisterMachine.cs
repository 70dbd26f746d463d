// SPDX-License-Identifier: Apache-2.0
using Swarm.Raft;

namespace Swarm.Simulation;

/// <summary>
/// Applies the transactions like a SwarmKit manager: it runs the actions one after the other on a copy of the registers. If an action
/// fails, the copy is discarded and the log continues. A SwarmKit manager applies only normal entries and single membership changes.
/// </summary>
internal sealed class SwarmKitRegisterMachine(RaftInvariants invariants, SimulatedMember member) : RegisterMachine(invariants, member)
{
    protected override bool Transact(ref long[] values, int register, long value, long? demanded)
    {
        long[] copy = [.. values];
        foreach (Func<long[], bool> action in Actions(register, value, demanded, values[register]))
        {
            if (!action(copy))
            {
                return false;
            }
        }

        values = copy;
        return true;
    }

    private static IEnumerable<Func<long[], bool>> Actions(int register, long value, long? demanded, long before)
    {
        yield return copy =>
        {
            copy[register] = value;
            return true;
        };
        if (demanded is { } desired)
        {
            yield return _ => before == desired;
        }
    }
}
