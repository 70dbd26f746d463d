// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using System.Globalization;
using Swarm.Client;
using Swarm.Core;

namespace Swarm.Samples.Swarmctl;

/// <summary>The arguments and flags that describe what <c>swarmctl run</c> starts.</summary>
internal sealed class RunFlags
{
    private readonly Argument<string> _image = new("image or program") { Description = "Container image, or a program with --process" };
    private readonly Argument<string[]> _arguments = ExecArguments.CreateOptional();
    private readonly Option<bool> _process = Switch("--process", "Run a process on a node instead of a container. It is not isolated");
    private readonly Option<string[]> _env = Flag.Pairs("--env", "Environment variable. KEY alone passes its local value").WithAlias("-e");
    private readonly Option<string[]> _labels = Flag.Pairs("--label", "Label for 'sandbox ls --filter'").WithAlias("-l");
    private readonly Option<string?> _directory = Flag.Text("--workdir", "Working directory", "path").WithAlias("-w");
    private readonly Option<string?> _user = Flag.Text("--user", "User name or UID, with an optional :group", "user").WithAlias("-u");
    private readonly Option<string[]> _files = Flag.Texts("--file", "File or directory to copy in before the run", "LOCAL:REMOTE");
    private readonly Option<string[]> _collect = Flag.Texts("--collect", "File or directory to copy out after the run", "path");
    private readonly Option<string[]> _constraints = Flag.List("--constraint", "Placement constraint", "expression");
    private readonly Option<long?> _cpus = Flag.Value("--cpus", "CPU limit, such as 0.5", "cores", SpecParser.ParseCpus);
    private readonly Option<long?> _memory = Size("--memory", "Memory limit. Default for a container: 512m").WithAlias("-m");
    private readonly Option<long?> _maxOutput = Size("--max-output", "Maximum size of each output stream, up to 1g. Default: 16m");
    private readonly Option<TimeSpan?> _timeout = Flag.Duration("--timeout", "Kill the program after this time. Default: 10m");
    private readonly Option<string?> _entrypoint = Flag.Text("--entrypoint", "Override the image's entrypoint", "program");
    private readonly Option<string?> _pull = Flag.OneOf("--pull", "When to pull the image. Default: missing", "always", "missing", "never");
    private readonly Option<string?> _runtime = Flag.Text("--runtime", "Container runtime, such as runsc", "name");
    private readonly Option<bool> _internet = Switch("--allow-internet", "Let the container reach the public internet");
    private readonly Option<string[]> _egress = Flag.Texts("--allow-egress", "Let the container reach an address or range", "cidr[:port]");
    private readonly Option<string[]> _domains = Flag.Texts(
        "--allow-domain",
        "Let the container reach a domain, such as *.pypi.org",
        "name"
    );
    private readonly Option<string[]> _inMemory = Flag.Texts(
        "--in-memory",
        "Directory to keep in memory. All others become read-only",
        "path"
    );
    private readonly Option<long?> _pids = Flag.Value(
        "--pids-limit",
        "Maximum number of processes and threads in the container. Default: 256",
        "number",
        static text => Parse.Number(text, 1, int.MaxValue)
    );

    public IEnumerable<Symbol> Symbols =>
        [
            _image,
            _arguments,
            _process,
            _env,
            _labels,
            _directory,
            _user,
            _files,
            _collect,
            _constraints,
            _cpus,
            _memory,
            _maxOutput,
            _timeout,
            .. ContainerOnly,
        ];

    private Option[] ContainerOnly => [_entrypoint, _pull, _runtime, _internet, _egress, _domains, _inMemory, _pids];

    // An ordinary Boolean option would consume the program in "--process true".
    public static Option<bool> Switch(string name, string description) =>
        new(name) { Description = description, Arity = ArgumentArity.Zero };

    public static Option<long?> Size(string name, string description) => Flag.Value(name, description, "bytes", SpecParser.ParseBytes);

    public RunBuilder Read(Invocation run)
    {
        string[] arguments = run.Result.GetValue(_arguments) ?? [];
        Option? containerFlag = Array.Find(ContainerOnly, flag => run.Result.IsSet(flag));
        Cli.Require(!run.Get(_process) || containerFlag is null, $"{containerFlag?.Name} cannot be used with --process");
        Cli.Require(run.Get(_runtime) != "process", "use --process instead of --runtime process");
        RunBuilder spec = run.Get(_process) ? RunBuilder.Process(run.Get(_image), arguments) : ReadContainer(run, arguments);
        if ((run.Get(_cpus) ?? run.Get(_memory)) is not null)
        {
            spec = spec.Limit(run.Get(_cpus) / 1e9, run.Get(_memory)?.ToString(CultureInfo.InvariantCulture));
        }

        spec = run.Get(_directory) is { } directory ? spec.Directory(directory) : spec;
        spec = run.Get(_user) is { } user ? spec.User(user) : spec;
        spec = run.Get(_timeout) is { } timeout ? spec.Timeout(timeout) : spec;
        spec = run.Get(_maxOutput) is { } bytes ? spec.MaxOutput(bytes) : spec;
        spec = (run.Get(_env) ?? []).Aggregate(spec, AddVariable);
        spec = (run.Get(_labels) ?? []).Aggregate(spec, AddLabel);
        spec = (run.Get(_files) ?? []).Aggregate(spec, AddFile);
        spec = (run.Get(_collect) ?? []).Aggregate(spec, static (next, path) => next.Collect(TaskTarget.CheckPath(path)));
        return (run.Get(_constraints) ?? []).Aggregate(spec, static (next, constraint) => next.Constraint(constraint));
    }

    private static RunBuilder AddVariable(RunBuilder spec, string text)
    {
        string[] parts = text.Split('=', 2);
        string? value = parts.Length == 2 ? parts[1] : Environment.GetEnvironmentVariable(text);
        return value is null ? spec : spec.Env(parts[0], value);
    }

    private static RunBuilder AddLabel(RunBuilder spec, string text)
    {
        (string key, string value) = SpecParser.ParsePair(text);
        return spec.Label(key, value);
    }

    private static RunBuilder AddFile(RunBuilder spec, string text)
    {
        int colon = text.LastIndexOf(':');
        Cli.Require(colon > 0, $"invalid value \"{text}\" for --file: use LOCAL:REMOTE, such as main.py:/app/main.py");
        Cli.Require(Path.Exists(text[..colon]), $"'{text[..colon]}' does not exist");
        return spec.Copy(text[..colon], TaskTarget.CheckPath(text[(colon + 1)..]));
    }

    private ContainerRunBuilder ReadContainer(Invocation run, string[] arguments)
    {
        ContainerRunBuilder spec = RunBuilder.Image(run.Get(_image));
        spec = run.Get(_pids) is { } pids ? spec.MaxProcesses((int)pids) : spec;
        spec = run.Get(_inMemory) is { Length: > 0 } directories ? spec.InMemory(directories) : spec;
        spec = run.Get(_entrypoint) is { } program ? spec.Command(program) : spec;
        spec = run.Get(_internet) ? spec.AllowInternet() : spec;
        spec = run.Get(_egress) is { Length: > 0 } ranges ? spec.AllowEgress(ranges) : spec;
        spec = run.Get(_domains) is { Length: > 0 } domains ? spec.AllowDomains(domains) : spec;
        spec = run.Get(_runtime) is { } runtime ? spec.Container(c => c.Runtime(runtime)) : spec;
        spec = run.Result.GetWord<PullPolicy>(_pull) is { } policy ? spec.Container(c => c.Pull(policy)) : spec;
        return spec.Container(c => c.Arguments(arguments));
    }
}
