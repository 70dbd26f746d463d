// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Store.Tests.Support;
using Swarm.Testing;

namespace Swarm.Store.Tests.Writer;

/// <summary>Mistakes in application code reach the caller, even if the writer has no logger.</summary>
public sealed class MisuseTests
{
    private readonly InvalidOperationException _defect = new("a defect");

    [Fact]
    public void Submit_RightAfterStartWithLocalProposer_Succeeds()
    {
        var world = new WriterWorld(proposer: static log => new LocalProposer(log));

        Assert.True(Create(world).IsCompletedSuccessfully);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Submit_ControllerThrows_FailsWithTheCause(bool inInitialize)
    {
        ScriptedController controller = inInitialize
            ? new("mine") { OnBegin = _ => throw _defect }
            : new("mine") { OnRun = _ => throw _defect };
        var world = new WriterWorld([() => controller], proposer: static log => new LocalProposer(log));

        Task first = Create(world);
        Task later = Create(world);

        Assert.All([first, later], task =>
        {
            SwarmException error = NotLeaderError(task);
            Assert.Contains("controller mine failed: a defect", error.Message, StringComparison.Ordinal);
            Assert.Same(_defect, error.InnerException);
        });
    }

    [Fact]
    public void Submit_InFlightWhenControllerThrows_HasUnknownOutcomeWithTheCause()
    {
        var controller = new ScriptedController("mine") { OnRun = context => context.Head.Count<Service>() == 2 ? throw _defect : false };
        WriterWorld world = new WriterWorld([() => controller]).Lead();

        Task inFlight = Create(world, "a");
        Create(world, "b");

        Assert.Equal(SwarmErrorCode.OutcomeUnknown, WriterWorld.Rejected(inFlight));
        Assert.Same(_defect, inFlight.Exception!.InnerException!.InnerException);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Submit_AfterALaterTerm_DoesNotBlameTheController(bool ledHere)
    {
        bool fails = true;
        var controller = new ScriptedController("mine") { OnRun = _ => fails ? throw _defect : false };
        WriterWorld world = new WriterWorld([() => controller]).Lead();
        fails = false;
        world.Manual.Commit(term: 1, request: null);
        Assert.Same(_defect, NotLeaderError(Create(world)).InnerException);

        if (ledHere)
        {
            world.Lead(2).Manual.Listener.StoppedLeading(2);
        }
        else
        {
            world.Manual.Commit(term: 2, request: null);
        }

        Assert.Null(NotLeaderError(Create(world)).InnerException);
    }

    [Fact]
    public void Submit_ControllerFactoryReturnsNull_SaysWhichOne()
    {
        WriterWorld world = new WriterWorld([static () => new ScriptedController("mine"), static () => null!]).Lead();

        Assert.Contains(
            "index 1 failed: The controller factory returned null",
            NotLeaderError(Create(world)).Message,
            StringComparison.Ordinal
        );
    }

    // Managers pass on the names of an application's controllers, so rejecting a duplicate would leave the cluster without a leader.
    [Fact]
    public void Start_ControllersWithTheSameName_AllRun()
    {
        int runs = 0;
        IController CreateController() => new ScriptedController("mine") { OnRun = _ => ++runs < 0 };

        WriterWorld world = new WriterWorld([CreateController, CreateController]).Lead();

        Assert.True(world.Writer.IsLeading);
        Assert.Equal(2, runs);
    }

    [Fact]
    public void Submit_BeforeStart_SaysSo()
    {
        var loop = new SimulationLoop(1);
        var writer = new StoreWriter(new StoreWriterOptions(), new ManualProposer(), [], loop.AddHost("manager").Create("writer"), seed: 1);

        Task task = writer.SubmitAsync("test", static _ => { });
        loop.RunFor(TimeSpan.Zero);

        Assert.Contains("has not been started", NotLeaderError(task).Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Submit_AfterDispose_SaysSo()
    {
        WriterWorld world = new WriterWorld().Lead();
        ValueTask stop = world.Writer.DisposeAsync();

        Assert.Contains("has been disposed", NotLeaderError(Create(world)).Message, StringComparison.Ordinal);
        Assert.True(stop.IsCompletedSuccessfully);
    }

    [Theory]
    [InlineData("unused")]
    [InlineData("b")]
    public void Update_StoredInstanceRenamedInPlace_Fails(string name)
    {
        var world = new WriterWorld(configure: static o => o.DetectMutation = false, proposer: static log => new LocalProposer(log));
        Create(world, "a");
        Create(world, "b");

        Task task = world.Write(tx =>
        {
            Service stored = tx.Get<Service>("a")!;
            stored.Spec.Annotations.Name = name;
            tx.Update(stored);
        });
        world.Settle();

        InvalidOperationException error = Assert.IsType<InvalidOperationException>(task.Exception?.InnerException);
        Assert.Contains("service a was renamed in place", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Update_UnchangedStoredInstance_GetsANewVersion()
    {
        var world = new WriterWorld(proposer: static log => new LocalProposer(log));
        Create(world, "Web");

        world.Write(static tx => tx.Update(tx.Get<Service>("Web")!));
        world.Settle();

        Assert.Equal(2ul, world.Writer.Committed.Get<Service>("Web")!.Meta.Version.Index);
    }

    [Fact]
    public void Submit_AsyncLambda_FailsAndWritesNothing()
    {
        var world = new WriterWorld(proposer: static log => new LocalProposer(log));

#pragma warning disable VSTHRD101 // The mistake under test.
        Task task = world.Write(static async tx =>
        {
            tx.Create(Make.Service("a", "a"));
            await Task.Yield();
        });
#pragma warning restore VSTHRD101
        world.Settle();

        Assert.IsType<InvalidOperationException>(task.Exception?.InnerException);
        Assert.Equal(0, world.Writer.Committed.Count<Service>());
    }

    private static Task Create(WriterWorld world, string id = "a")
    {
        Task task = world.Write(tx => tx.Create(Make.Service(id, id)));
        world.Settle();
        return task;
    }

    private static SwarmException NotLeaderError(Task task)
    {
        Assert.Equal(SwarmErrorCode.NotLeader, WriterWorld.Rejected(task));
        return (SwarmException)task.Exception!.InnerException!;
    }
}
