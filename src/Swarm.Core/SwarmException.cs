// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Diagnostics.CodeAnalysis;

namespace Swarm.Core;

/// <summary>Represents an operational error, with a machine-readable code and a single-line message.</summary>
public class SwarmException : Exception
{
    /// <summary>Creates an exception with the <see cref="SwarmErrorCode.Internal"/> code.</summary>
    public SwarmException()
        : this(SwarmErrorCode.Internal, "internal error") { }

    /// <summary>Creates an exception with the <see cref="SwarmErrorCode.Internal"/> code and a message.</summary>
    /// <param name="message">A single-line error message.</param>
    public SwarmException(string message)
        : this(SwarmErrorCode.Internal, message) { }

    /// <summary>Creates an exception with the <see cref="SwarmErrorCode.Internal"/> code, a message and an inner exception.</summary>
    /// <param name="message">A single-line error message.</param>
    public SwarmException(string message, Exception innerException)
        : this(SwarmErrorCode.Internal, message, innerException) { }

    /// <summary>Creates an exception with the specified code and message.</summary>
    /// <param name="message">A single-line message that says what failed and how to fix it.</param>
    /// <param name="innerException">The underlying exception, if any.</param>
    public SwarmException(SwarmErrorCode code, string message, Exception? innerException = null)
        : base(message, innerException) => Code = code;

    /// <summary>Gets the error code.</summary>
    public SwarmErrorCode Code { get; }

    /// <summary>
    /// Gets a machine-readable identifier for the specific error, such as <c>name-length</c>, or null if there is none. This library's
    /// managers include it in their responses; SwarmKit managers do not.
    /// </summary>
    public string? Reason { get; init; }

    /// <summary>
    /// Gets the message's format arguments, for use in custom messages. The list is empty if there is no <see cref="Reason"/>. Arguments
    /// received from a manager are always strings.
    /// </summary>
    public IReadOnlyList<object?> Arguments { get; init; } = [];

    /// <summary>
    /// Gets the message to show to users. Some validation messages must match SwarmKit's word for word; this method replaces them with
    /// plain, actionable ones, and returns other messages unchanged.
    /// </summary>
    public string Explain() => SpecErrors.Explain(this);

    /// <summary>Throws an <see cref="SwarmErrorCode.InvalidArgument"/> error if the condition is false.</summary>
    /// <remarks>For use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static void Require([DoesNotReturnIf(false)] bool condition, string message)
    {
        if (!condition)
        {
            throw new SwarmException(SwarmErrorCode.InvalidArgument, message);
        }
    }
}
