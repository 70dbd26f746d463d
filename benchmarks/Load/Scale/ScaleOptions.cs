// SPDX-License-Identifier: Apache-2.0
namespace Load.Scale;

/// <summary>The arguments of the scale command.</summary>
internal sealed class ScaleOptions
{
    public const string Help = """
        Options for scale:
          --swarmd PATH     the swarmd of this project
          --native PATH     the same, published with NativeAOT
          --swarmkit PATH   the swarmd of SwarmKit
          --managers N      the number of managers (default: 1)
          --nodes N         the number of simulated nodes (default: 1000)
          --joins N         nodes that join or connect at the same time (default: 32)
          --all-states      report each state of a task in its own call. Default: only the last state
          --impatient       nodes reconnect after one late heartbeat, as Docker Engines do. Default: they wait for their only manager
          --network         attach all services to one overlay network
          --limit SECONDS   the time limit of the start of the cluster, and of each step (default: 300)
          --csv FILE        also append the rows to this file
          --name NAME       the name of the manager program in the file and in plots
          --pause           print the process ids of the managers and wait for a line before each step, for profilers

        Steps for scale, and what their p50 and p99 measure:
          join[:N]          N more nodes join (default: all others). From the first call of a node until it has its assignments
          idle:SECONDS      nothing happens. The response times of heartbeats
          latency:N         N services with one task, one after the other. From create until the node receives the task
          create:N[:KIND]   a service with N tasks. From create until the manager has acknowledged the last state of a task
                            KIND sets the last state. The step ends when N tasks have reached this state
                              wait   RUNNING (default)
                              end    COMPLETE. The tasks end immediately and do not restart
                              fail   FAILED. The tasks restart and fail again every 5 s, also during later steps
                              hang   STARTING. The tasks never run
          drain:N           drains N nodes, until their tasks run on other nodes. From the start until a new task runs
          kill:N            disconnects N nodes. The same as drain, but the time starts when the first node is DOWN
          cpu:N             limits each manager to N times the CPU that the busiest one uses at rest. Needs root
          stall:SECONDS     pauses all managers, until all nodes have sessions and a new task runs. Fails if a task was replaced
          restart           the same, but kills all managers and starts them again
          kill-leader       the same, but kills the leader. Needs 3 managers
        """;

    public string Program { get; private set; } = "";

    public ProgramKind Kind { get; private set; }

    public int Managers { get; private set; } = 1;

    public int Nodes { get; private set; } = 1000;

    public int Joins { get; private set; } = 32;

    public bool AllStates { get; private set; }

    public bool IsImpatient { get; private set; }

    public bool HasNetwork { get; private set; }

    public TimeSpan Limit { get; private set; } = TimeSpan.FromSeconds(300);

    public string? Csv { get; private set; }

    public string Name
    {
        get => field ?? Kind.ToString();
        private set;
    }

    public bool Pauses { get; private set; }

    public List<ScaleStep> Steps { get; } = [];

    public static ScaleOptions Parse(string[] args)
    {
        var options = new ScaleOptions();
        var rest = new Queue<string>(args);
        while (rest.TryDequeue(out string? word))
        {
            string Value() =>
                rest.TryDequeue(out string? value) && value != "" ? value : throw new ScaleException($"{word} needs a value. See --help.");
            switch (word)
            {
                case "--swarmd" or "--swarmkit":
                    options.Program = Value();
                    options.Kind = word == "--swarmd" ? ProgramKind.Swarm : ProgramKind.SwarmKit;
                    break;
                case "--native":
                    options.Program = Value();
                    options.Kind = ProgramKind.Swarm;
                    options.Name = "native";
                    break;
                case "--managers":
                    options.Managers = Number(Value());
                    break;
                case "--nodes":
                    options.Nodes = Number(Value());
                    break;
                case "--joins":
                    options.Joins = Number(Value());
                    break;
                case "--all-states":
                    options.AllStates = true;
                    break;
                case "--impatient":
                    options.IsImpatient = true;
                    break;
                case "--network":
                    options.HasNetwork = true;
                    break;
                case "--limit":
                    options.Limit = TimeSpan.FromSeconds(Number(Value()));
                    break;
                case "--csv":
                    options.Csv = Value();
                    break;
                case "--name":
                    options.Name = Value().Replace(',', ' ');
                    break;
                case "--pause":
                    options.Pauses = true;
                    break;
                default:
                    options.Steps.Add(ParseStep(word));
                    break;
            }
        }

        if (!File.Exists(options.Program))
        {
            throw new ScaleException($"there is no program '{options.Program}'. Set --swarmd or --swarmkit.");
        }

        if (options.Steps is not [{ Name: "join" }, ..])
        {
            throw new ScaleException("the first step must be join. See --help.");
        }

        if (options.Steps.Count(step => step.Name == "kill-leader") * 2 >= options.Managers)
        {
            throw new ScaleException("a majority of the managers must remain after kill-leader. Increase --managers.");
        }

        return options.CheckNodeCounts();
    }

    private static ScaleStep ParseStep(string text) =>
        text.Split(':') switch
        {
            ["join" or "kill-leader" or "restart"] => new(text, text, 0),
            [("join" or "idle" or "latency" or "create" or "drain" or "kill" or "cpu" or "stall") and var name, var count] => new(
                text,
                name,
                Number(count)
            ),
            ["create", var count, ("wait" or "end" or "fail" or "hang") and var kind] => new(text, "create", Number(count), kind),
            ["idle" or "stall"] => throw new ScaleException($"{text} needs a time. Write {text}:SECONDS."),
            ["latency" or "create" or "drain" or "kill" or "cpu"] => throw new ScaleException($"{text} needs a number. Write {text}:N."),
            ["create", _, var kind] => throw new ScaleException($"'{kind}' is not a kind of task. Write wait, end, fail or hang."),
            _ => throw new ScaleException($"'{text}' is not an option or a step. See --help."),
        };

    private static int Number(string text) =>
        int.TryParse(text, out int number) && number > 0
            ? number
            : throw new ScaleException($"'{text}' is not a number above 0. See --help.");

    private ScaleOptions CheckNodeCounts()
    {
        int waiting = Nodes;
        int active = 0;
        foreach (ScaleStep step in Steps)
        {
            if (step.Name == "join")
            {
                int count = step.Count == 0 ? waiting : step.Count;
                (waiting, active) =
                    count > 0 && count <= waiting
                        ? (waiting - count, active + count)
                        : throw new ScaleException(
                            $"{step.Text} needs more nodes. {waiting} of {Nodes} nodes are left to join. Increase --nodes or join fewer."
                        );
            }
            else if (step.Name is "drain" or "kill")
            {
                active =
                    step.Count < active
                        ? active - step.Count
                        : throw new ScaleException(
                            $"{step.Text} would leave no node for the tasks. Active nodes before this step: {active}. Join more nodes."
                        );
            }
        }

        return this;
    }
}

internal enum ProgramKind
{
    Swarm,
    SwarmKit,
}

internal sealed record ScaleStep(string Text, string Name, int Count, string Kind = "wait");

/// <summary>A fatal error that is reported as a single message.</summary>
internal sealed class ScaleException(string message) : Exception(message);
