// SPDX-License-Identifier: Apache-2.0
[assembly: Level(TestLevel.Long)]
[assembly: Needs(TestMachine.Root, TestMachine.Ipvs, "ipvsadm")]
