// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Jobs;

/// <summary>Thrown by a handler to fail the job immediately, without retries.</summary>
public class PermanentJobException : Exception
{
    /// <summary>Creates the exception with a default message.</summary>
    public PermanentJobException()
        : this("The job failed permanently and will not be retried.") { }

    /// <summary>Creates the exception with the specified message.</summary>
    /// <param name="message">The error message to record for the job.</param>
    public PermanentJobException(string? message)
        : base(message) { }

    /// <summary>Creates the exception with a message and an inner exception.</summary>
    /// <param name="message">The error message to record for the job.</param>
    public PermanentJobException(string? message, Exception? innerException)
        : base(message, innerException) { }
}
