// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Simulation;

/// <summary>
/// A model of objects with optimistic concurrency: an update succeeds only if it contains the current version of the object. Each object is
/// a separate key.
/// </summary>
/// <remarks>
/// The output is the object after the read or update. The model cannot predict new versions, because they are log indexes. So after an
/// update with an unknown outcome, the version is <see cref="UnknownVersion"/>. The next operation that reads the value shows the real
/// version.
/// </remarks>
public sealed class VersionedModel : ISequentialModel<VersionedValue, VersionedInput, VersionedValue>
{
    /// <summary>The version of an object after an update without a response.</summary>
    public const ulong UnknownVersion = ulong.MaxValue;

    /// <inheritdoc/>
    public VersionedValue Initial => default;

    /// <inheritdoc/>
    public string KeyOf(VersionedInput input) => input.Key;

    /// <inheritdoc/>
    public bool Step(
        VersionedValue state, HistoryOperation<VersionedInput, VersionedValue> operation, out VersionedValue next)
    {
        ArgumentNullException.ThrowIfNull(operation);
        var (input, output) = (operation.Input, operation.Output);
        next = state;
        if (!input.IsUpdate)
        {
            next = operation.IsOutcomeUnknown ? state : output;
            return operation.IsOutcomeUnknown
                || (output.Value == state.Value && (output.Version == state.Version || state.Version == UnknownVersion));
        }

        if (state.Version != input.BasedOn && state.Version != UnknownVersion)
        {
            return operation.IsOutcomeUnknown;
        }

        next = operation.IsOutcomeUnknown ? new VersionedValue(UnknownVersion, input.Value) : output;
        return operation.IsOutcomeUnknown || (output.Value == input.Value && output.Version > input.BasedOn);
    }
}
