// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics.CodeAnalysis;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Hosting;

/// <summary>Names a job of any queue, or the batch for which this job waits. Immutable.</summary>
public sealed class JobReference
{
    /// <summary>Names a job that the cluster has.</summary>
    /// <param name="queue">The name of its queue. Case is ignored.</param>
    /// <param name="id">Its id.</param>
    /// <exception cref="ArgumentException">The name or the id is not valid.</exception>
    public JobReference(string queue, string id)
        : this(queue, id, hasExisted: false)
    {
        ClaimArguments.CheckKey(id);
        if (!ClaimIds.IsValidName(WorkKind.Queue, queue))
        {
            throw new ArgumentException($"The name of a queue has {ClaimIds.DescribeValidNames(WorkKind.Queue)}.", nameof(queue));
        }
    }

    private JobReference(string queue, string id, bool hasExisted)
    {
        ArgumentNullException.ThrowIfNull(queue);
        Queue = queue;
        Id = id;
        HasExisted = hasExisted;
    }

    /// <summary>Gets the name of the queue.</summary>
    public string Queue { get; }

    /// <summary>Gets the id of the job.</summary>
    public string Id { get; }

    // A job without an id is deleted at its success. Only its enqueue proves that it was there.
    internal bool HasExisted { get; }

    internal string ClaimId => ClaimIds.Of(ClaimIds.OfWork(WorkKind.Queue, Queue), Id);

    /// <summary>Names the job of an enqueue.</summary>
    /// <param name="result">The result of the enqueue.</param>
    [return: NotNullIfNotNull(nameof(result))]
    public static implicit operator JobReference?(EnqueueResult? result) => result is null ? null : FromEnqueueResult(result);

    /// <summary>Names the job of an enqueue. A job without an id that the cluster no longer has counts as succeeded.</summary>
    /// <param name="result">The result of the enqueue.</param>
    public static JobReference FromEnqueueResult(EnqueueResult result)
    {
        ArgumentNullException.ThrowIfNull(result);
        return new(result.Queue, result.Id, result.IsDeletedAtSuccess);
    }

    internal static JobReference? Parse(string claimId) =>
        claimId.Split('/', 3) is [_, var queue, var id] ? new(queue, id, hasExisted: true) : null;
}
