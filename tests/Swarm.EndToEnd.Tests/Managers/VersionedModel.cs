// SPDX-License-Identifier: Apache-2.0

namespace Swarm.Managers.Tests;

/// <summary>
/// A model of objects with optimistic concurrency: an update succeeds only if it carries the object's current version. Each object is a
/// separate key.
/// </summary>
/// <remarks>
/// The output is the object after the read or update. The model cannot predict new versions, because they are log indexes. After an update
/// with an unknown outcome, the version is therefore <see cref="UnknownVersion"/> until the next operation that reads the value reveals it.
/// </remarks>
internal sealed class VersionedModel : ISequentialModel<VersionedValue, VersionedInput, VersionedValue>
{
    /// <summary>An object's version after an update that got no response.</summary>
    public const ulong UnknownVersion = ulong.MaxValue;

    /// <inheritdoc/>
    public VersionedValue Initial => default;

    /// <inheritdoc/>
    public string KeyOf(VersionedInput input) => input.Key;

    /// <inheritdoc/>
    public bool Step(VersionedValue state, HistoryOperation<VersionedInput, VersionedValue> operation, out VersionedValue next)
    {
        ArgumentNullException.ThrowIfNull(operation);
        var input = operation.Input;
        var output = operation.Output;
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

/// <summary>A read or a conditional update of a versioned object.</summary>
/// <param name="Key">The name of the object.</param>
/// <param name="IsUpdate">True for an update, false for a read.</param>
/// <param name="BasedOn">The version on which the update is based.</param>
/// <param name="Value">The new value.</param>
internal readonly record struct VersionedInput(string Key, bool IsUpdate, ulong BasedOn = 0, long Value = 0);

/// <summary>A value with its version. Every update increases the version.</summary>
/// <param name="Version">The version; 0 before the first update.</param>
internal readonly record struct VersionedValue(ulong Version, long Value);
