// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Testing;

/// <summary>
/// The executor violates the contract. The message contains the rule and the difference. Thrown by <see cref="ConformanceCase"/>.
/// </summary>
public sealed class ConformanceException : Exception
{
    /// <summary>Creates an error with a default message.</summary>
    public ConformanceException()
        : this("the executor violates the contract") { }

    /// <summary>Creates an error.</summary>
    /// <param name="message">The expected and the actual behaviour.</param>
    public ConformanceException(string message)
        : base(message) { }

    /// <summary>Creates an error with a cause.</summary>
    /// <param name="message">The expected and the actual behaviour.</param>
    /// <param name="innerException">The exception of the executor.</param>
    public ConformanceException(string message, Exception? innerException)
        : base(message, innerException) { }
}
