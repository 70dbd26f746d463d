// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Testing.Tests.Executors;

/// <summary>
/// Checks that the kit passes a correct, full-featured executor, then injects one fault at a time and checks that the matching cases detect
/// it.
/// </summary>
public sealed class FaultTests
{
    public static TheoryData<string> Cases => ConformanceRun.Names(new ModelTarget(Fault.None));

    public static TheoryData<string> CasesWithoutExitCodes => ConformanceRun.Names(WithoutExitCodes());

    // Each fault, with the prefix of the cases that must detect it.
    public static TheoryData<Fault, string> Faults =>
        new()
        {
            { Fault.OmitsItsRuntime, "Describe_ContainsRuntimeName" },
            { Fault.SharesDescriptionObject, "Describe_ContainsRuntimeName" },
            { Fault.OmitsResources, "Describe_ContainsResources" },
            { Fault.AcceptsOtherRuntimes, "CanRun_" },
            { Fault.PreparesWhenCreated, "CreateController_" },
            { Fault.StartsWhenPrepared, "Order_" },
            { Fault.PreparesTwice, "Order_" },
            { Fault.StartsTwice, "Order_" },
            { Fault.StartSucceedsTwice, "Order_" },
            { Fault.ReportsStartWithoutStarting, "Order_" },
            { Fault.CanceledStartRunsWorkTwice, "Cancel_Start" },
            { Fault.WaitEndsEarly, "Wait_" },
            { Fault.WaitHangsOnCancel, "Cancel_Wait" },
            { Fault.CanceledWaitKillsTheWork, "Cancel_Wait" },
            { Fault.WaitLosesExitCode, "Exit_7" },
            { Fault.ShutdownReturnsEarly, "Order_" },
            { Fault.ShutdownHangsOnCancel, "Cancel_ShutdownWhileWorkIgnoresStop" },
            { Fault.ShutdownStopsOthers, "Tasks_" },
            { Fault.ShutdownFailsWhenNotStarted, "Order_" },
            { Fault.ShutdownNeverKills, "Shutdown_" },
            { Fault.ShutdownKillsImmediately, "Shutdown_" },
            { Fault.TerminateWaitsForGracePeriod, "Terminate_" },
            { Fault.RemoveIsIncomplete, "Order_" },
            { Fault.RemoveFailsWhenRemoved, "Order_" },
            { Fault.CloseStopsTheWork, "Order_" },
            { Fault.WorksAfterClose, "Order_" },
            { Fault.ThrowsUnknownExceptions, "Order_" },
            { Fault.ReportsFatalErrorAsTemporary, "Prepare_" },
            { Fault.MissingSecretIsFatal, "Secret_" },
            { Fault.LosesTasksAfterCrash, "Crash_Repeated" },
            { Fault.LosesExitCodeAfterCrash, "Crash_WorkEndedMeanwhile" },
            { Fault.ReportsLostWorkAsSuccess, "Crash_WorkIsLost" },
            { Fault.ReconcileEndsEverything, "Reconcile_" },
            { Fault.ReconcileEndsNothing, "Reconcile_" },
            { Fault.LosesTheLastLine, "Logs_AfterTheEnd" },
            { Fault.LosesBlankLines, "Logs_AfterTheEnd" },
            { Fault.MixesUpStreams, "Logs_AfterTheEnd" },
            { Fault.DuplicatesLogsAfterCrash, "Logs_AfterCrash" },
            { Fault.IgnoresTail, "Logs_Tail" },
            { Fault.IgnoresSince, "Logs_Since" },
            { Fault.IgnoresStreams, "Logs_Streams" },
            { Fault.FollowNeverEnds, "Logs_Follow_" },
            { Fault.FollowEndsEarly, "Logs_Follow" },
            { Fault.OmitsPorts, "Ports_RunningWork" },
            { Fault.LosesPortsAfterCrash, "Ports_AfterCrash" },
            { Fault.ReportsWrongPorts, "Ports_WorkWithoutPorts" },
            { Fault.ReportsStatusBeforeStart, "ContainerStatus_" },
            { Fault.IgnoresLimits, "Limit_" },
        };

    [Fact]
    public void Faults_AllOfThem_AreInTheTable() =>
        Assert.Equal(Enum.GetValues<Fault>().Where(static fault => fault != Fault.None), Faults.Select(static row => row.Data.Item1));

    [Theory]
    [MemberData(nameof(Cases))]
    public Task Model_WithoutFault_PassesAllCases(string name) => ConformanceRun.RunAsync(new ModelTarget(Fault.None), name);

    [Theory]
    [MemberData(nameof(CasesWithoutExitCodes))]
    public Task Model_WithoutExitCodes_PassesItsCases(string name) => ConformanceRun.RunAsync(WithoutExitCodes(), name);

    [Theory]
    [Slow(KeepFirstRow = true)]
    [MemberData(nameof(Faults))]
    public async Task Model_WithAFault_IsFound(Fault fault, string cases)
    {
        ConformanceException found = await Assert.ThrowsAsync<ConformanceException>(async () =>
        {
            var kit = new ExecutorConformance(new ModelTarget(fault));
            foreach (ConformanceCase one in kit.Cases.Where(one => one.Name.StartsWith(cases, StringComparison.Ordinal)))
            {
                await one.RunAsync(TestContext.Current.CancellationToken);
            }
        });
        Assert.StartsWith(cases, found.Message);
        Assert.Contains("Requirement: ", found.Message);
    }

    private static ModelTarget WithoutExitCodes() => new(Fault.WaitLosesExitCode, ConformanceFeatures.Completion);
}
