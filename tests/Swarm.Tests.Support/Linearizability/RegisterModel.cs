// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Tests;

/// <summary>
/// Models registers that support read, write and compare-and-set. Each key is an independent register with an initial value of 0.
/// </summary>
/// <remarks>A read returns the value, and a compare-and-set returns 1 on success or 0 on failure. A write's output is ignored.</remarks>
internal sealed class RegisterModel : ISequentialModel<long, RegisterInput, long>
{
    public long Initial => 0;

    public string KeyOf(RegisterInput input) => input.Key;

    public bool Step(long state, HistoryOperation<RegisterInput, long> operation, out long next)
    {
        ArgumentNullException.ThrowIfNull(operation);
        var input = operation.Input;
        var sets = input.Action == RegisterAction.Write || (input.Action == RegisterAction.CompareAndSet && state == input.Expected);
        next = sets ? input.Value : state;
        return operation.IsOutcomeUnknown
            || input.Action switch
            {
                RegisterAction.Read => operation.Output == state,
                RegisterAction.CompareAndSet => operation.Output == (sets ? 1 : 0),
                _ => true,
            };
    }
}

/// <summary>An operation on one register.</summary>
/// <param name="Key">The name of the register.</param>
/// <param name="Action">The kind of operation.</param>
/// <param name="Value">The new value.</param>
/// <param name="Expected">The expected value, for a compare-and-set.</param>
internal readonly record struct RegisterInput(string Key, RegisterAction Action, long Value = 0, long Expected = 0);

/// <summary>The kind of register operation.</summary>
internal enum RegisterAction
{
    /// <summary>Returns the value.</summary>
    Read,

    /// <summary>Sets the value.</summary>
    Write,

    /// <summary>Sets the value if the register has the expected value. Returns whether the value was set.</summary>
    CompareAndSet,
}
