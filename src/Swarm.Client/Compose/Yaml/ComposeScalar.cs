// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;
using Swarm.Specs;

namespace Swarm.Compose;

/// <summary>A text, a number, a truth value or nothing. The text is as in the file: <c>1.10</c> stays <c>1.10</c>. Immutable.</summary>
/// <param name="at">The place of the value.</param>
/// <param name="text">The text, without quotes.</param>
/// <param name="isQuoted">True if the value is a text, also if it looks like a number.</param>
/// <param name="merge">What happens to the value of an earlier file.</param>
internal sealed class ComposeScalar(ComposePosition at, string text, bool isQuoted = true, MergeMode merge = MergeMode.Combine)
    : ComposeNode(at, 1, merge)
{
    /// <summary>Gets the text.</summary>
    public string Text => text;

    /// <summary>Gets whether the value is a text, also if it looks like a number.</summary>
    public bool IsQuoted => isQuoted;

    /// <inheritdoc/>
    public override bool IsNull => !isQuoted && text is "" or "~" or "null" or "Null" or "NULL";

    /// <inheritdoc/>
    public override string Kind => IsNull ? "empty" : "a text";

    /// <inheritdoc/>
    public override ComposeNode With(MergeMode mode) => new ComposeScalar(At, text, isQuoted, mode);

    /// <summary>Parses the text.</summary>
    /// <typeparam name="T">The type of the result.</typeparam>
    /// <param name="parse">Parses a text. Its error describes the valid format.</param>
    /// <returns>The result.</returns>
    /// <exception cref="SwarmException">The text has another format. The message starts with the place of the value.</exception>
    public T Parse<T>(Func<string, T> parse)
    {
        try
        {
            return parse(text);
        }
        catch (SwarmException e)
        {
            throw Reject($"\"{text}\" is not valid: {SpecErrors.Explain(e)}");
        }
    }
}
