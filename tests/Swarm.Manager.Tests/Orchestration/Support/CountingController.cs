// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Core;
using Swarm.Store;

namespace Swarm.Manager.Tests.Orchestration.Support;

/// <summary>Runs a controller and counts the objects that it reads.</summary>
internal sealed class CountingController(IController inner, ReadCounter reads) : IController
{
    public string Name => inner.Name;

    public void Initialize(IControllerInitContext context) => inner.Initialize(context);

    public void OnChanged(in StoreChange change, IStoreReader head) => inner.OnChanged(change, new CountingReader(head, reads));

    public bool Reconcile(IControllerContext context) => inner.Reconcile(new Context(context, reads));

    private sealed class Context(IControllerContext inner, ReadCounter reads) : IControllerContext
    {
        public IStoreReader Head { get; } = new CountingReader(inner.Head, reads);

        public DateTimeOffset Now => inner.Now;

        public ControllerTime Time => inner.Time;

        public IReadOnlyList<string> DueTimers => inner.DueTimers;

        public SeededRandom Random => inner.Random;

        public bool TryUpdate(Action<IStoreTransaction> update) => inner.TryUpdate(tx => update(new CountingTransaction(tx, reads)));

        public void SetTimer(string key, DateTimeOffset due) => inner.SetTimer(key, due);

        public void CancelTimer(string key) => inner.CancelTimer(key);

        public void ReportError(SwarmException error) => inner.ReportError(error);

        public void ReportWarning(string message) => inner.ReportWarning(message);

        public bool TrySkip(IStoreObject subject, Exception error) => inner.TrySkip(subject, error);

        public void CountEvent(string name) => inner.CountEvent(name);
    }
}
