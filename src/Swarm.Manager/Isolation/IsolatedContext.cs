// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Core;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>The context for one run of an application's controller. Admits its writes, and tracks its timers.</summary>
internal sealed class IsolatedContext(IControllerContext inner, ServiceAdmission admission, HashSet<string> timers, ManagerFeature? owner)
    : IControllerContext,
        IControllerInitContext
{
    public IStoreReader Head => CopyingReader.For(inner.Head, owner);

    public DateTimeOffset Now => inner.Now;

    public ControllerTime Time => inner.Time;

    public IReadOnlyList<string> DueTimers { get; set; } = [];

    public SeededRandom Random => inner.Random;

    /// <summary>Gets or sets whether writes are allowed. A write from OnChanged would hide changes from other controllers.</summary>
    public bool CanWrite { get; set; }

    /// <summary>Gets or sets whether a deferred write or an overdue timer requires another run.</summary>
    public bool NeedsNextTurn { get; set; }

    /// <summary>Gets whether the writer had no room for a transaction.</summary>
    public bool IsFull { get; private set; }

    /// <summary>Gets an exception from the store itself. The controller is not to blame for it, and it must reach the writer.</summary>
    public Exception? StoreError { get; private set; }

    /// <summary>Gets the context that owns the controller's timers, if this call is part of another controller's run.</summary>
    public IControllerContext? TimerOwner { get; init; }

    public bool TryUpdate(Action<IStoreTransaction> update)
    {
        ArgumentNullException.ThrowIfNull(update);
        if (!CanWrite)
        {
            throw new InvalidOperationException("Call TryUpdate only from Reconcile, on the context passed to it, and never nested.");
        }

        bool isInCallback = false;
        CanWrite = false;
        try
        {
            IsFull = !inner.TryUpdate(tx =>
            {
                var admitted = new AdmittedTransaction(tx, admission, owner);
                isInCallback = true;
                update(CopyingTransaction.For(admitted, owner));
                isInCallback = false;
                if (admitted.ReusesSpecVersion)
                {
                    throw new DeferredWriteException();
                }
            });
            return !IsFull;
        }
        catch (DeferredWriteException)
        {
            NeedsNextTurn = true;
            return false;
        }
        catch (Exception e) when (!isInCallback && e is not SwarmException)
        {
            StoreError = e;
            throw;
        }
        finally
        {
            CanWrite = true;
        }
    }

    public void SetTimer(string key, DateTimeOffset due)
    {
        (TimerOwner ?? inner).SetTimer(key, due);
        timers.Add(key);
        NeedsNextTurn |= due <= Now;
    }

    public void CancelTimer(string key)
    {
        (TimerOwner ?? inner).CancelTimer(key);
        timers.Remove(key);
    }

    public void ReportError(SwarmException error) => inner.ReportError(error);

    public void ReportWarning(string message) => inner.ReportWarning(message);

    public void Log(string message) => inner.Log(message);

    public bool TrySkip(IStoreObject subject, Exception error) => inner.TrySkip(subject, error);

    public void CountEvent(string name) => inner.CountEvent(name);

    // Throwing is the only way to roll back a transaction.
    private sealed class DeferredWriteException : Exception;
}
