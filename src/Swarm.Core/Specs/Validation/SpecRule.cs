// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Swarm.Core.Internal;

namespace Swarm.Core;

/// <summary>
/// A rule for specs. <see cref="SpecRules"/> lists the validation rules of this package. Immutable.
/// </summary>
/// <remarks>
/// The error of a violated rule is a <see cref="SwarmException"/>. Its <see cref="SwarmException.Reason"/> is the <see cref="Id"/> of the
/// rule. A program that shows its own texts selects a text by this id, and formats it with <see cref="SwarmException.Arguments"/>.
/// </remarks>
/// <param name="Id">The name of the rule, in lower case with dashes. It never changes.</param>
/// <param name="Code">The error code of a violation.</param>
/// <param name="Text">The error message, as a format string for <see cref="string.Format(string, object)"/>.</param>
public sealed record SpecRule(string Id, SwarmErrorCode Code, string Text)
{
    /// <summary>Creates the error for a violation of this rule.</summary>
    /// <param name="arguments">The arguments of the message.</param>
    /// <returns>The error. The caller must throw it.</returns>
    public SwarmException Rejection(params ReadOnlySpan<object?> arguments) =>
        new(Code, string.Format(CultureInfo.InvariantCulture, Text, arguments)) { Reason = Id, Arguments = arguments.ToArray() };

    /// <summary>Throws the error of this rule if a condition is false.</summary>
    /// <param name="arguments">The arguments of the message.</param>
    /// <exception cref="SwarmException">The condition is false.</exception>
    public void Require(bool condition, params ReadOnlySpan<object?> arguments)
    {
        if (!condition)
        {
            throw Rejection(arguments);
        }
    }
}
