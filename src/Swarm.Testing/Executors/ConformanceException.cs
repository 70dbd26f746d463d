// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Testing;

/// <summary>
/// The exception thrown by a <see cref="ConformanceCase"/> when an executor violates the contract. The message describes the rule and the
/// violation.
/// </summary>
public sealed class ConformanceException : Exception
{
    /// <summary>Initializes a new instance with a default message.</summary>
    public ConformanceException()
        : this("the executor violates the contract") { }

    /// <summary>Initializes a new instance with the specified message.</summary>
    /// <param name="message">A description of the expected and actual behavior.</param>
    public ConformanceException(string message)
        : base(message) { }

    /// <summary>Initializes a new instance with the specified message and inner exception.</summary>
    /// <param name="message">A description of the expected and actual behavior.</param>
    /// <param name="innerException">The exception thrown by the executor.</param>
    public ConformanceException(string message, Exception? innerException)
        : base(message, innerException) { }
}
