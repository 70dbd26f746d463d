// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Swarm.Core.Internal;

namespace Swarm.Core;

/// <summary>A spec validation rule. See <see cref="SpecRules"/> for the built-in rules. Immutable.</summary>
/// <remarks>
/// A violation throws a <see cref="SwarmException"/> whose <see cref="SwarmException.Reason"/> is the rule's <see cref="Id"/>. To show a
/// custom message, look it up by that ID and format it with <see cref="SwarmException.Arguments"/>.
/// </remarks>
/// <param name="Id">The rule's stable, kebab-case identifier.</param>
/// <param name="Code">The error code reported for a violation.</param>
/// <param name="Text">The error message, as a format string for <see cref="string.Format(string, object)"/>.</param>
public sealed record SpecRule(string Id, SwarmErrorCode Code, string Text)
{
    /// <summary>Creates the exception for a violation of this rule.</summary>
    /// <param name="arguments">The format arguments for the message.</param>
    /// <returns>The exception for the caller to throw.</returns>
    public SwarmException Rejection(params ReadOnlySpan<object?> arguments) =>
        new(Code, string.Format(CultureInfo.InvariantCulture, Text, arguments)) { Reason = Id, Arguments = arguments.ToArray() };

    /// <summary>Throws this rule's exception if the condition is false.</summary>
    /// <param name="arguments">The format arguments for the message.</param>
    /// <exception cref="SwarmException">The condition is false.</exception>
    public void Require(bool condition, params ReadOnlySpan<object?> arguments)
    {
        if (!condition)
        {
            throw Rejection(arguments);
        }
    }
}
