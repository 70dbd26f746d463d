// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Store.Writer;

namespace Swarm.Store.Internal;

/// <summary>Runs commands and controllers against a scratch store on the calling thread, without I/O, logging or metrics.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class StoreDryRun
{
    private const ulong Term = 1;
    private const int MaxTurnsPerCommand = 16;

    /// <summary>Runs each command in order, giving the controllers up to 16 turns after each, and returns the final state.</summary>
    /// <exception cref="InvalidOperationException">A command or a controller failed.</exception>
    public static StoreView Run(IReadOnlyList<Func<IController>> controllers, IReadOnlyList<Action<IStoreTransaction>> commands)
    {
        ArgumentNullException.ThrowIfNull(controllers);
        ArgumentNullException.ThrowIfNull(commands);
        DateTimeOffset now = DateTimeOffset.UnixEpoch.AddDays(1);
        var machine = new WriterMachine(new StoreWriterOptions(), controllers, seed: 1, StoreView.Empty, new NoObserver());
        machine.StartedLeading(Term, lastIndex: 0, now);
        foreach (Action<IStoreTransaction> command in commands)
        {
            machine.Submit(new WriterCommand<bool>("dry-run", Execute));
            Commit(machine, now);
            for (int turn = 0; turn < MaxTurnsPerCommand && machine.HasWork(now); turn++)
            {
                machine.RunTurn(now);
                Commit(machine, now);
            }

            Func<IStoreReader, bool> Execute(IStoreTransaction transaction)
            {
                command(transaction);
                return static _ => true;
            }
        }

        return machine.Committed;
    }

    private static void Commit(WriterMachine machine, DateTimeOffset now)
    {
        // Committing appends more outputs.
        for (int i = 0; i < machine.Outputs.Count; i++)
        {
            switch (machine.Outputs[i])
            {
                case WriterOutput.Propose propose:
                    machine.EntryCommitted(propose.Proposal.Index, Term, propose.Proposal.Request, now);
                    break;
                case WriterOutput.Reply { Error: { } rejection }:
                    throw new InvalidOperationException(rejection.Message, rejection);
                case WriterOutput.ControllerError error:
                    throw new InvalidOperationException(error.Message, error.Cause);
            }
        }

        machine.Outputs.Clear();
    }

    private sealed class NoObserver : IControllerObserver
    {
        public void OnStarted() { }

        public void OnCompleted(string controller) { }

        public void OnEventCounted(string controller, string name) { }
    }
}
