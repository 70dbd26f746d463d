// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Jobs;

/// <summary>A handler throws this if no retry can help. The job fails at once.</summary>
public class PermanentJobException : Exception
{
    /// <summary>Creates the exception with a general message.</summary>
    public PermanentJobException()
        : this("No retry can help.") { }

    /// <summary>Creates the exception.</summary>
    /// <param name="message">The error of the job.</param>
    public PermanentJobException(string? message)
        : base(message) { }

    /// <summary>Creates the exception with its cause.</summary>
    /// <param name="message">The error of the job.</param>
    public PermanentJobException(string? message, Exception? innerException)
        : base(message, innerException) { }
}
