// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Core;

/// <summary>An error that can occur in normal operation. It has a code for programs and a message of one line for people.</summary>
public class SwarmException : Exception
{
    /// <summary>Creates an error with the code <see cref="SwarmErrorCode.Internal"/>.</summary>
    public SwarmException()
        : this(SwarmErrorCode.Internal, "internal error") { }

    /// <summary>Creates an error with the code <see cref="SwarmErrorCode.Internal"/>.</summary>
    /// <param name="message">The message, in one line.</param>
    public SwarmException(string message)
        : this(SwarmErrorCode.Internal, message) { }

    /// <summary>Creates an error with the code <see cref="SwarmErrorCode.Internal"/> and its cause.</summary>
    /// <param name="message">The message, in one line.</param>
    public SwarmException(string message, Exception innerException)
        : this(SwarmErrorCode.Internal, message, innerException) { }

    /// <summary>Creates an error.</summary>
    /// <param name="message">The message, in one line: what happened, then what to do.</param>
    /// <param name="innerException">The cause, if there is one.</param>
    public SwarmException(SwarmErrorCode code, string message, Exception? innerException = null)
        : base(message, innerException) => Code = code;

    /// <summary>Gets the code.</summary>
    public SwarmErrorCode Code { get; }

    /// <summary>
    /// Gets the exact reason as a constant for programs, for example <c>name-length</c>. Null if the error has none. Responses of managers
    /// contain the reason. Responses of SwarmKit managers do not.
    /// </summary>
    public string? Reason { get; init; }

    /// <summary>
    /// Gets the values in the message, so that a program can write its own text. Empty if there is no <see cref="Reason"/>. In the response
    /// of a manager, all values are strings.
    /// </summary>
    public IReadOnlyList<object?> Arguments { get; init; } = [];

    /// <summary>
    /// Gets the message to show to users. Some validation messages must match SwarmKit's word for word; this method replaces them with
    /// plain, actionable ones, and returns other messages unchanged.
    /// </summary>
    public string Explain() => SpecErrors.Explain(this);
}
